package hatracker_test

import (
	"cmp"
	"hash/crc32"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/tenant/haclaim"
	"github.com/quorate/quorate/internal/wire"
)

// job is a request that a node gets every 10 s, or every interval, from one second on and until another.
type job struct {
	// series are like "up instance=x, m instance=x". Each also has the external labels.
	series, external      string
	node                  int
	interval, from, until int
}

// storedLabels implements haclaim.LabelSource.
type storedLabels [][]byte

func (l storedLabels) Stored(series int) []byte { return l[series] }

// request returns what the write handler makes of a scrape.
func (j job) request(replicaLabel string, at int64) *haclaim.Request {
	r := request()
	r.Options.ReplicaLabel = replicaLabel
	var stored storedLabels
	for i, text := range strings.Split(j.series, ", ") {
		text = j.external + " __name__=" + text
		set := make(map[string]string)
		for pair := range strings.FieldsSeq(text) {
			name, value, _ := strings.Cut(pair, "=")
			set[name] = value
		}
		x := haclaim.Example{Series: i, Claim: haclaim.Unclaimed, Key: uint64(crc32.ChecksumIEEE([]byte(text))), Time: at}
		x.Traits = haclaim.Traits{Up: set["__name__"] == "up", HasCluster: set["cluster"] != "", HasReplica: set[replicaLabel] != ""}
		if x.HasCluster && x.HasReplica {
			if x.Claim = slices.IndexFunc(r.Claims, func(c haclaim.Claim) bool { return c.Replica == set[replicaLabel] }); x.Claim < 0 {
				x.Claim, r.Claims = len(r.Claims), append(r.Claims, claim(set["cluster"], set[replicaLabel], at))
			}
			r.Claims[x.Claim].Up = r.Claims[x.Claim].Up || x.Up
			delete(set, replicaLabel)
		}
		var canonical []byte
		for _, name := range slices.Sorted(maps.Keys(set)) {
			canonical = wire.AppendLabel(canonical, name, set[name])
		}
		stored, r.Examples = append(stored, canonical), append(r.Examples, x)
	}
	r.Labels = stored
	return r
}

// scrape runs jobs for a time, and returns the last warning to a sender.
func (c *cluster) scrape(replicaLabel string, d time.Duration, jobs ...job) (warning string) {
	start := time.Now()
	for second := range int(d.Seconds()) {
		now := start.Add(time.Duration(second) * time.Second)
		pass(time.Until(now))
		for _, j := range jobs {
			if second < j.from || j.until != 0 && second >= j.until || (second-j.from)%cmp.Or(j.interval, 10) != 0 {
				continue
			}
			r := j.request(replicaLabel, now.UnixMilli())
			c.nodes[j.node].elections.Decide(c.t.Context(), r)
			c.store.addExamples(r)
			warning = cmp.Or(r.Warning, warning)
		}
	}
	return warning
}

func (s *store) addExamples(r *haclaim.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, x := range r.Examples {
		var v haclaim.Verdict
		if x.Claim != haclaim.Unclaimed {
			v = r.Claims[x.Claim].Verdict
		}
		if key := string(r.Labels.Stored(x.Series)); v.Err == nil && fate(v, x.Time) != haclaim.Drop {
			s.others[key] = append(s.others[key], x.Time)
		}
		if v.Stored != nil {
			v.Stored()
		}
	}
}

const serverA, serverB = "cluster=eu __replica__=a", "cluster=eu __replica__=b"

// twice returns the jobs of two servers with the same series, which send to different nodes.
func twice(series, first, second string) []job {
	return []job{{series: series, external: first}, {series: series, external: second, node: 1, from: 3}}
}

func TestAWrongConfigurationIsReported(t *testing.T) {
	for name, tc := range map[string]struct {
		jobs        []job
		label, want string
	}{
		"shards":            {jobs: twice("up", serverA+" i=x", serverB+" i=y"), want: `replica "b" of HA cluster "eu" has series that are not stored`},
		"shards without up": {jobs: twice("m", serverA+" i=x", serverB+" i=y"), want: `{__name__="m", cluster="eu", i="y"}`},
		"one more target":   {jobs: append(twice("up i=x", serverA, serverB), job{series: "up i=y", external: serverB, node: 1, from: 3}), want: `i="y"`},
		"no cluster label":  {jobs: []job{{series: "m __replica__=a"}}, want: "lacks the label cluster"},
		"only replica":      {jobs: twice("up", "replica=a", "replica=b"), label: "replica", want: "lacks the label cluster"},
		"no replica label":  {jobs: twice("up", "cluster=eu", "cluster=eu"), want: "lacks the label __replica__"},
		"one lacks it":      {jobs: twice("up", serverA, "cluster=eu"), want: "label __replica__"},
		"equal replicas":    {jobs: twice("up", serverA, serverA), want: `only one of them the value "a"`},
		"another label":     {jobs: twice("up", "prometheus_replica=a", "prometheus_replica=b"), want: `each value of "prometheus_replica"`},
		"some jobs":         {jobs: append(twice("up job=x", serverA, serverB), twice("up job=y", "", "")...), want: "lacks the labels cluster and __replica__"},
		"at equal times":    {jobs: []job{{series: "m job=y, up " + serverA}, {series: "m job=y, up " + serverB}}, want: `job="y"} is stored from several`},
		"an own label":      {jobs: []job{{series: "up, lag replica=east", external: "cluster=eu replica=a"}}, label: "replica", want: `replica="east"`},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newCluster(t, 1, 2)
				pass(10 * time.Second)
				require.Contains(t, c.scrape(cmp.Or(tc.label, "__replica__"), 2*time.Minute, tc.jobs...), tc.want)
				require.Contains(t, c.warnings(), tc.want)
			})
		})
	}
}

func (c *cluster) warnings() (all string) {
	for _, n := range c.nodes {
		all += n.elections.Warnings()[1]
	}
	return all
}

func TestASoundConfigurationIsNotReported(t *testing.T) {
	besidePair := func(jobs ...job) []job { return append(twice("up i=x", serverA, serverB), jobs...) }
	for name, tc := range map[string]struct {
		jobs  []job
		label string
	}{
		"a slow job":      {jobs: besidePair(job{series: "up i=y", external: serverB, interval: 200, from: 20}, job{series: "up i=y", external: serverA, interval: 200, from: 210})},
		"a new target":    {jobs: besidePair(job{series: "up i=y", external: serverB, from: 20}, job{series: "up i=y", external: serverA, from: 80})},
		"a brief target":  {jobs: besidePair(job{series: "up i=y", external: serverB, from: 20, until: 70})},
		"an alert of one": {jobs: besidePair(job{series: "ALERTS", external: serverB, node: 1, from: 20})},
		"a failover":      {jobs: []job{{series: "up", external: serverA, until: 100}, {series: "up", external: serverB, node: 1, from: 3}, {series: "up", external: serverA, from: 200}}},
		"a slow job after a failover": {jobs: []job{
			{series: "up", external: serverA, until: 100},
			{series: "up", external: "cluster=eu __replica__=c", from: 3},
			{series: "up i=y", external: serverA, interval: 200, from: 10, until: 100},
			{series: "up i=y", external: serverB, interval: 200, from: 20},
			{series: "up i=y", external: "cluster=eu __replica__=c", interval: 200, from: 240},
		}},
		"single senders":      {jobs: besidePair(job{series: "up i=y"}, job{series: "up i=z cluster=eu"}, job{series: "up cluster=us prometheus_replica=a"})},
		"a renamed server":    {jobs: []job{{series: "up prometheus_replica=a", until: 100}, {series: "up prometheus_replica=b", from: 85}}},
		"an exporter's label": {jobs: []job{{series: "lag replica=east, lag replica=west, up i=x replica=east, up i=y replica=west"}}, label: "replica"},
		"a relay": {label: "replica", jobs: []job{
			{series: "up replica=a, up replica=b", external: "cluster=eu"},
			{series: "m replica=a, m replica=b", external: "cluster=eu"},
			{series: "up i=third, n cluster=eu replica=a"},
			{series: "up i=third, n cluster=eu replica=b", from: 5},
		}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newCluster(t, 1, 2)
				pass(10 * time.Second)
				require.Empty(t, c.scrape(cmp.Or(tc.label, "__replica__"), 5*time.Minute, tc.jobs...))
				require.Empty(t, c.warnings())
				require.NotZero(t, c.store.read, "there were audits")
			})
		})
	}
}

func TestAWarningLastsAsLongAsItsCause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1, 2)
		pass(10 * time.Second)
		sound := twice("up i=x, up i=y", serverA, serverB)
		require.Empty(t, c.scrape("__replica__", 2*time.Minute, sound...))
		c.scrape("__replica__", 10*time.Minute, job{series: "up i=x", external: serverA}, sound[1], job{series: "m __replica__=c", node: 1, from: 5})
		require.Contains(t, c.warnings(), `i="y"`, "a newer warning hides no loss")
		c.scrape("__replica__", 7*time.Minute, sound...)
		require.Empty(t, c.warnings())
	})
}
