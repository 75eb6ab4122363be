//go:build faults

package e2e

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

// defaultPairYAML leaves all intervals and the queue at Prometheus' defaults. Its verbs are the number
// of targets, whose scrapes Prometheus spreads over the minute, and their instance.
const defaultPairYAML = `
global:
  external_labels: {cluster: pair, __replica__: {{.Replica}}}
scrape_configs:
- job_name: shop
  static_configs:
{{- range $i := %d}}
  - {targets: ["{{$.Shop}}"], labels: {target: "{{$i}}", instance: "%s"}}
{{- end}}
remote_write:
- url: http://{{.Quorate}}/api/v1/write
`

// Two Prometheus servers with default settings write to different nodes. They hold no election
// while both run. Then each is killed in turn. The limits are those of docs/ha-deduplication.md.
// It takes about 20 minutes: make ha-pair.
func TestAPairWithDefaultIntervalsSurvivesKills(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		targets    int
		delay, gap time.Duration
	}{
		"one target": {1, 150 * time.Second, 105 * time.Second},
		"60 targets": {60, 45 * time.Second, 105 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, shop := startCluster(t, 3, "log: {level: warn}\n"), startShop(t)
			c.awaitDeduplication(t)
			servers := map[string]*realPrometheus{}
			for i, replica := range []string{"a", "b"} {
				servers[replica] = newPrometheus(t, prometheusConfig{
					Template: fmt.Sprintf(defaultPairYAML, tc.targets, "shop-{{$i}}"), Quorate: c.nodes[i].address, Shop: shop.address, Replica: replica,
				})
			}
			let(t, 2*time.Minute) // until both have scraped all targets
			start := time.Now()
			let(t, 4*time.Minute)
			for round, elected := 1, c.electedPrometheus(t, ""); round <= 2; round++ {
				c.expectElections(t, round)
				servers[elected].kill(t)
				t.Logf("%s is killed; newer samples can be queried after %v", elected, c.awaitNewerScrape(t, tc.delay))
				let(t, 2*time.Minute) // until every series has failed over
				next := c.electedPrometheus(t, elected)
				servers[elected].start(t)
				elected = next
				let(t, 150*time.Second)
			}
			c.expectElections(t, 3)
			c.expectGaps(t, servers, tc.targets, start, 2, tc.gap)
		})
	}
}

// expectGaps checks that each target changes its server once for each failover, within maxGap. One
// that the other server has scraped first misses the first failover.
func (c *cluster) expectGaps(t *testing.T, servers map[string]*realPrometheus, targets int, start time.Time, failovers int, maxGap time.Duration) {
	t.Helper()
	var gaps []time.Duration
	for target := range targets {
		for _, form := range []string{`up{target="%d"}`, `shop_orders_total{target="%d",country="at",method="card"}`} {
			selector := fmt.Sprintf(form, target)
			switches, gap := compareScrapes(t, c, servers, selector, start)
			if gaps = append(gaps, gap); switches < failovers-1 || switches > failovers || gap > maxGap {
				t.Errorf("%s changes its server %d times, want %d; its longest gap is %v, want at most %v", selector, switches, failovers, gap, maxGap)
			}
		}
	}
	slices.Sort(gaps)
	t.Logf("the longest gap of a series is %v at the median and %v at most", gaps[len(gaps)/2], gaps[len(gaps)-1])
}

// expectElections checks the number of elections on all nodes, with the first one.
func (c *cluster) expectElections(t *testing.T, want int) {
	t.Helper()
	var elections, deferred float64
	for _, n := range c.nodes {
		values, err := metricValues(t, n.url(""))
		if err != nil {
			t.Fatal(err)
		}
		elections += values["quorate_pairs_elections_total"]
		deferred += values["quorate_pairs_deferred_requests_total"]
	}
	t.Logf("%v elections and %v answers of 503 so far", elections, deferred)
	if int(elections) != want {
		t.Errorf("want %d elections", want)
	}
}

// awaitNewerScrape returns how long it takes until a scrape from after the call is stored.
func (c *cluster) awaitNewerScrape(t *testing.T, limit time.Duration) time.Duration {
	t.Helper()
	start := time.Now()
	for len(query(t, c.nodes[2].url(""), fmt.Sprintf("timestamp(up) * 1000 > %d", start.UnixMilli()), time.Now())) == 0 {
		if time.Since(start) > limit {
			t.Fatalf("nothing new is stored for %v", limit)
		}
		let(t, 500*time.Millisecond)
	}
	return time.Since(start).Round(time.Second)
}
