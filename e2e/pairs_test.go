package e2e

import (
	"encoding/json"
	"fmt"
	"strconv"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/testing/testwait"
)

// Two Prometheus servers scrape the same targets and write to different nodes. In each
// round, the one whose samples are stored is killed, and comes back when the other has taken
// over. No scrape of the one may be stored beside the other's.
func TestAPairOfPrometheusServersIsStoredOnce(t *testing.T) {
	const failover = 10 * time.Second
	c := startCluster(t, 3, "log: {level: warn}\n")
	testwait.Until(t, "the option to be set", every(time.Second, func() error { // once the nodes have agreed on the newest format
		r := runTool(t, c.nodes[0].dir, c.nodes[0].binary, "ctl", "tenants", "limits", "--url=http://"+c.nodes[0].admin,
			"--all", "accept_ha_samples=true", "ha_tracker_failover_timeout="+failover.String())
		if r.code != 0 {
			return fmt.Errorf("%s", r.stderr)
		}
		return nil
	}))
	shop := startShop(t)
	servers := map[string]*realPrometheus{}
	for i, replica := range []string{"a", "b"} {
		servers[replica] = newPrometheus(t, prometheusConfig{Quorate: c.nodes[i].address, Shop: shop.address, Protobuf: remoteWrite2, Replica: replica})
	}
	rounds, start := inForm(1, 10), time.Now()
	elected := c.electedPrometheus(t, "")
	let(t, 5*time.Second)
	for range rounds {
		servers[elected].kill(t)
		next := c.electedPrometheus(t, elected)
		let(t, inForm(3*time.Second, 20*time.Second))
		servers[elected].start(t)
		elected = next
		let(t, inForm(3*time.Second, 25*time.Second))
	}

	scraped := map[string]string{} // the server by the time of its scrape
	for replica, server := range servers {
		for _, at := range scrapes(t, server.url(""), start) {
			if _, both := scraped[at]; both {
				replica = "both"
			}
			scraped[at] = replica
		}
	}
	stored := scrapes(t, c.nodes[2].url(""), start)
	switches, longest, last, before := 0, time.Duration(0), "", time.Time{}
	for _, text := range stored {
		by := scraped[text]
		if by == "" {
			t.Errorf("nobody has scraped at %s", text)
		}
		if by != "both" && by != last {
			switches++
			last = by
		}
		at := secondsOf(t, text)
		if !before.IsZero() {
			longest = max(longest, at.Sub(before))
		}
		before = at
	}
	if switches != rounds+1 {
		t.Errorf("the stored samples change between the servers %d times, want %d", switches-1, rounds)
	}
	if longest > failover+5*time.Second {
		t.Errorf("the longest gap is %v", longest)
	}
	t.Logf("%d failovers, %d samples of one series, the longest gap is %v", rounds, len(stored), longest)
}

// electedPrometheus waits until another server than the given one is stored, and returns it.
func (c *cluster) electedPrometheus(t *testing.T, before string) (replica string) {
	t.Helper()
	testwait.Until(t, "an election", every(200*time.Millisecond, func() error {
		var pairs []struct {
			Replica string
			Pending bool
		}
		if err := c.nodes[2].adminData(t, "pairs", &pairs); err != nil {
			return err
		}
		if len(pairs) != 1 || pairs[0].Pending || pairs[0].Replica == before {
			return fmt.Errorf("the pairs are %+v", pairs)
		}
		replica = pairs[0].Replica
		return nil
	}))
	return replica
}

// scrapes returns the times of the samples that a server has of one target's series.
func scrapes(t *testing.T, base string, since time.Time) []string {
	t.Helper()
	return timesOf(t, base, `up{job="shop"}`, since)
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
