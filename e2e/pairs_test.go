//go:build quiet || faults

package e2e

import (
	"fmt"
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
	c.limit(t, "ha_tracker_failover_timeout="+failover.String())
	shop := startShop(t)
	servers := map[string]*realPrometheus{}
	for i, replica := range []string{"a", "b"} {
		servers[replica] = newPrometheus(t, prometheusConfig{Quorate: c.nodes[i].address, Shop: shop.address, Protobuf: remoteWrite2, Replica: replica})
	}
	elected := c.electedPrometheus(t, "")
	let(t, 3*time.Second) // scrapes before the elected server's first have no copy, and are stored too
	rounds, start := inForm(1, 10), time.Now()
	let(t, 5*time.Second)
	for range rounds {
		servers[elected].kill(t)
		next := c.electedPrometheus(t, elected)
		let(t, inForm(3*time.Second, 20*time.Second))
		servers[elected].start(t)
		elected = next
		let(t, inForm(3*time.Second, 25*time.Second))
	}

	switches, longest := compareScrapes(t, c, servers, `up{job="shop"}`, start)
	if switches < rounds-1 || switches > rounds { // the other server may have scraped it first
		t.Errorf("the stored samples change between the servers %d times, want %d", switches, rounds)
	}
	if longest > failover+5*time.Second {
		t.Errorf("the longest gap is %v", longest)
	}
	t.Logf("%d failovers, the longest gap is %v", rounds, longest)
}

// awaitDeduplication waits until a new cluster has the newest format, which turns HA deduplication on.
func (c *cluster) awaitDeduplication(t *testing.T) {
	t.Helper()
	c.awaitFormat(t, c.nodes[0].format(t).Newest)
}

// limit sets a limit of all tenants.
func (c *cluster) limit(t *testing.T, limit string) {
	t.Helper()
	c.awaitDeduplication(t)
	args := []string{"ctl", "tenants", "limits", "--url=http://" + c.nodes[0].admin, "--all", limit}
	testwait.Until(t, "the option to be set", every(time.Second, func() error { // once the nodes have agreed on the newest format
		r := runTool(t, c.nodes[0].dir, c.nodes[0].binary, args...)
		if r.code != 0 {
			return fmt.Errorf("%s", r.stderr)
		}
		return nil
	}))
}

// compareScrapes returns how often the stored samples of a series change from one server to the
// other, and their longest gap.
func compareScrapes(t *testing.T, c *cluster, servers map[string]*realPrometheus, selector string, start time.Time) (switches int, longest time.Duration) {
	t.Helper()
	stored := timesOf(t, c.nodes[2].url(""), selector, start)
	scraped := map[string]string{} // the server by the time of its scrape
	for replica, server := range servers {
		for _, at := range timesOf(t, server.url(""), selector, start) {
			if _, both := scraped[at]; both {
				replica = "both"
			}
			scraped[at] = replica
		}
	}
	last, before := "", time.Time{}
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
	return switches - 1, longest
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
