//go:build faults

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/testing/testport"
)

// Two Prometheus servers write to a vmagent with one queue, so a 503 for one would hold up the other.
// The elected one is killed after three of ten minutes, and returns after the failover. The vmagent
// also scrapes a target each second: the age of that series is the lag of its queue. It runs with
// make ha-pair.
func TestAPairWithDefaultIntervalsKeepsUpBehindAVmagent(t *testing.T) {
	t.Parallel()
	const maxLag = 10 * time.Second // no request waits
	for name, tc := range map[string]struct {
		targets int
		gap     time.Duration // by docs/ha-deduplication.md
	}{
		"one target": {1, 105 * time.Second},
		"60 targets": {60, 105 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, shop := startCluster(t, 3, "log: {level: warn}\n"), startShop(t)
			c.awaitDeduplication(t)
			relay := startRelay(t, c.nodes[0].url("/api/v1/write"), shop.address)
			servers := map[string]*realPrometheus{}
			for _, replica := range []string{"a", "b"} {
				servers[replica] = newPrometheus(t, prometheusConfig{
					Template: fmt.Sprintf(defaultPairYAML, tc.targets, "shared"), Quorate: relay, Shop: shop.address, Replica: replica,
				})
			}
			let(t, 2*time.Minute) // until both have scraped all targets
			start := time.Now()
			watch := func(phase string, d time.Duration, elections int) {
				lags := c.relayLags(t, d)
				t.Logf("%s, the lag is %v at the median and %v at most", phase, lags[len(lags)/2], slices.Max(lags))
				if slices.Max(lags) > maxLag {
					t.Errorf("want at most %v", maxLag)
				}
				c.expectElections(t, elections)
			}
			watch("with both servers", 3*time.Minute, 1)
			elected := servers[c.electedPrometheus(t, "")]
			elected.kill(t)
			watch("through the failover", 4*time.Minute, 2)
			elected.start(t)
			watch("after the restart", 3*time.Minute, 2)
			c.expectGaps(t, servers, tc.targets, start, 1, tc.gap)
		})
	}
}

// startRelay starts a vmagent with one queue that scrapes the shop, and returns its address.
func startRelay(t *testing.T, url, shop string) string {
	t.Helper()
	dir, address := t.TempDir(), testport.FreeAddress(t)
	config := fmt.Sprintf("scrape_configs: [{job_name: relay, scrape_interval: 1s, static_configs: [{targets: [%q]}]}]\n", shop)
	if err := os.WriteFile(filepath.Join(dir, "scrape.yml"), []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	startProcess(t, "vmagent", dir, buildVmagent(t), "-promscrape.config=scrape.yml", "-remoteWrite.url="+url,
		"-remoteWrite.queues=1", "-httpListenAddr="+address).waitReady(t, "http://"+address+"/ready")
	return address
}

// relayLags measures the age of the relay's newest stored scrape each second, and sorts the results.
func (c *cluster) relayLags(t *testing.T, d time.Duration) (lags []time.Duration) {
	t.Helper()
	for start := time.Now(); time.Since(start) < d; let(t, time.Second) {
		age, err := number(t, c.nodes[2].url(""), `time() - timestamp(up{job="relay"})`, time.Now())
		if err != nil {
			t.Fatal(err)
		}
		lags = append(lags, time.Duration(age*float64(time.Second)).Round(100*time.Millisecond))
	}
	slices.Sort(lags)
	return lags
}
