package e2e

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/testing/testwait"
)

// pager is an Alertmanager that notes since when the alerts fire that it is sent.
type pager struct {
	*httptest.Server
	mu     sync.Mutex
	starts map[string]map[string]bool // by alert
}

func newPager(t *testing.T) *pager {
	t.Helper()
	p := &pager{starts: make(map[string]map[string]bool)}
	p.Server = httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		var alerts []struct {
			Labels   map[string]string
			StartsAt string
		}
		if err := json.NewDecoder(r.Body).Decode(&alerts); err != nil {
			t.Error(err)
		}
		p.mu.Lock()
		defer p.mu.Unlock()
		for _, a := range alerts {
			name := a.Labels["alertname"]
			if p.starts[name] == nil {
				p.starts[name] = make(map[string]bool)
			}
			p.starts[name][a.StartsAt] = true
		}
	}))
	t.Cleanup(p.Close)
	return p
}

// of returns the starts that an alert was sent with.
func (p *pager) of(alert string) []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Sorted(maps.Keys(p.starts[alert]))
}

// failingRules has a series that must never pause for long, and alerts that fire all the time,
// one of them after it was pending.
const failingRules = `
groups:
- name: watched
  interval: 1s
  query_offset: 0s
  rules:
  - {record: evaluated, expr: vector(1)}
  - {alert: AtOnce, expr: vector(1)}
  - {alert: Later, expr: vector(1), for: 3s}
`

// ordinaryRules are the same at a usual interval.
const ordinaryRules = `
- name: ordinary
  interval: 15s
  query_offset: 0s
  rules:
  - {record: "evaluated:ordinary", expr: vector(1)}
  - {alert: Ordinary, expr: vector(1), for: 15s}
`

// A node that evaluates rules is killed in each round, and in the long form also the leader of
// the metadata. Other nodes go on with the rules, and no alert begins anew.
func TestRulesOutliveTheirNodes(t *testing.T) {
	t.Parallel()
	receiver := newPager(t)
	c := startCluster(t, 3, fmt.Sprintf("log: {level: warn}\nruler: {alertmanager_url: %q}\n", receiver.URL))
	rules, groups, alerts := failingRules, 1, []string{"AtOnce", "Later"}
	if soaking() {
		rules, groups, alerts = rules+ordinaryRules, 2, append(alerts, "Ordinary")
	}
	postRetrying(t, c.nodes[0].url("/config/v1/rules/watched.yml"), rules)
	for _, alert := range alerts {
		testwait.For(t, "alert "+alert, func() bool { return len(receiver.of(alert)) > 0 })
	}
	rounds, start := inForm(1, 24), time.Now().Add(-2*time.Second)
	for round := range rounds {
		killed := c.evaluator(t, round)
		if round%2 == 1 {
			killed = c.metaLeader(t)
		}
		killed.kill(t)
		testwait.For(t, "other nodes to evaluate all rules", func() bool { return c.evaluated(t, killed) == groups })
		killed.start(t)
		c.awaitReady(t, killed)
		let(t, inForm(time.Second, 10*time.Second))
	}
	for _, alert := range alerts {
		if starts := receiver.of(alert); len(starts) != 1 {
			t.Errorf("alert %s was sent with the starts %v", alert, starts)
		}
	}
	t.Logf("%d nodes killed in %v", rounds, time.Since(start).Round(time.Second))
	logPauses(t, c.nodes[0].url(""), "evaluated", start)
	if soaking() {
		logPauses(t, c.nodes[0].url(""), "evaluated:ordinary", start)
	}
}

// logPauses logs the longest times between two evaluations of a recording rule.
func logPauses(t *testing.T, base, series string, start time.Time) {
	t.Helper()
	var pauses []time.Duration
	last := time.Time{}
	for _, text := range timesOf(t, base, series, start) {
		at := secondsOf(t, text)
		if !last.IsZero() {
			pauses = append(pauses, at.Sub(last).Round(time.Millisecond))
		}
		last = at
	}
	slices.SortFunc(pauses, func(a, b time.Duration) int { return cmp.Compare(b, a) })
	t.Logf("%s: %d evaluations, the longest pauses are %v", series, len(pauses)+1, pauses[:min(len(pauses), 24)])
}

// evaluator waits until a node evaluates rules, and returns it. If several do, the round
// decides.
func (c *cluster) evaluator(t *testing.T, round int) (found *server) {
	t.Helper()
	testwait.For(t, "a node that evaluates rules", func() bool {
		for i := range c.nodes {
			if s := c.nodes[(round+i)%len(c.nodes)]; s.ruleGroups(t) > 0 {
				found = s
				return true
			}
		}
		return false
	})
	return found
}

// evaluated returns how many groups of rules the nodes but one evaluate.
func (c *cluster) evaluated(t *testing.T, but *server) (groups int) {
	t.Helper()
	for _, s := range c.nodes {
		if s != but {
			groups += s.ruleGroups(t)
		}
	}
	return groups
}

// ruleGroups returns how many groups of rules a node evaluates.
func (s *server) ruleGroups(t *testing.T) (groups int) {
	t.Helper()
	_, text := s.within(t, time.Second, http.MethodGet, "/metrics", nil)
	if _, value, found := strings.Cut(text, "\nquorate_rule_groups "); found {
		_, _ = fmt.Sscan(value, &groups) // 0 if it is no number
	}
	return groups
}

// timesOf returns the times of the samples that a server has of a series.
func timesOf(t *testing.T, base, selector string, since time.Time) (times []string) {
	t.Helper()
	now := time.Now()
	found := query(t, base, fmt.Sprintf("%s[%ds]", selector, int(now.Sub(since).Seconds())+1), now)
	if len(found) != 1 {
		t.Fatalf("%s has %d series, want one", base, len(found))
	}
	for _, v := range found[0].Values {
		text, err := json.Marshal(v[0])
		if err != nil {
			t.Fatal(err)
		}
		times = append(times, string(text))
	}
	return times
}

func secondsOf(t *testing.T, text string) time.Time {
	t.Helper()
	s, err := strconv.ParseFloat(text, 64)
	if err != nil {
		t.Fatal(err)
	}
	return time.UnixMilli(int64(s*1000 + 0.5))
}
