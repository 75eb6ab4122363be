//go:build quiet

package e2e

import (
	"fmt"
	"testing"
	"time"
)

// comparedRules look at samples that are so old that both servers have all of them.
const comparedRules = `
name: compared
interval: 1s
query_offset: 5s
labels: {team: shop}
rules:
- {record: "recorded:up", expr: sum by (job) (up)}
- {record: "recorded:orders", expr: "sum by (country) (rate(shop_orders_total[10s]))", labels: {unit: orders}}
- {record: "recorded:seconds", expr: "rate(shop_order_seconds[10s])"}
- {record: "recorded:again", expr: "2 * recorded:up"}
- {record: "recorded:sometimes", expr: "vector(time() % 10) < 5"}
- {alert: Down, expr: up == 0, for: 2s, labels: {severity: page}}
- {alert: Sometimes, expr: "vector(time() % 10) < 5", for: 2s, keep_firing_for: 1s}
`

// A real Prometheus evaluates the same rules over the samples that it sends. Both must store
// the same results at the same times.
func TestRulesHaveTheResultsOfPrometheus(t *testing.T) {
	quorate := startServer(t, "log: {level: warn}\n")
	prometheus := newPrometheus(t, prometheusConfig{Quorate: quorate.address, Shop: startShop(t).address, Protobuf: remoteWrite2, Rules: comparedRules})
	mustPost(t, quorate.url("/config/v1/rules/rules.yml"), comparedRules)
	const offset, begins = 5 * time.Second, 20 * time.Second // until both know their alerts
	let(t, begins)
	length := inForm(15*time.Second, 3*time.Minute)
	let(t, length+3*time.Second)
	end, samples := time.Now().Add(-offset-2*time.Second), 0
	for _, selector := range []string{"recorded:up", "recorded:orders", "recorded:seconds", "recorded:again", "recorded:sometimes", "ALERTS"} {
		window := fmt.Sprintf("%s[%ds]", selector, int(length.Seconds()))
		if problem := compare(t, question{path: "/api/v1/query", params: params("query", window, "time", seconds(end))}, prometheus.url(""), quorate.url("")); problem != "" {
			t.Errorf("%s: %s", window, problem)
		}
		for _, series := range query(t, quorate.url(""), window, end) {
			samples += len(series.Values)
		}
	}
	t.Logf("%d results in %v", samples, length)
}
