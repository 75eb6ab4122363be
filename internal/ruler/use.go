package ruler

import (
	"cmp"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	upstream "github.com/prometheus/prometheus/promql"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/query/metricuse"
	"github.com/quorate/quorate/metasvc"
)

// UseOf returns what a tenant's stored rules would read if each were evaluated now. A rule may run
// seldom, or not have run yet.
func UseOf(m *metasvc.Map, tenant quorate.TenantID, now time.Time, lookback time.Duration) *metricuse.Tenant {
	use := metricuse.NewTenant()
	for _, g := range m.RuleGroups() {
		if g.Tenant != tenant {
			continue
		}
		d, _ := define(g) // an invalid group is not evaluated, and its stand-in reads nothing
		at := now.Add(-defaultOffset)
		if offset := d.group.QueryOffset; offset != nil {
			at = now.Add(-time.Duration(*offset))
		}
		for _, rule := range d.group.Rules {
			expression, err := d.Parse(rule.Expr)
			if err == nil {
				expression, err = upstream.PreprocessExpr(expression, at, at, 0)
			}
			if err != nil {
				continue // its evaluations fail in the same way
			}
			read := metricuse.NewRead(metricuse.Query, now)
			read.Client = metricuse.RuleClient(g.Namespace, g.Name, cmp.Or(rule.Record, rule.Alert))
			read.AddExpression(expression, at, lookback)
			if rule.Alert != "" { // its state is restored from these, without a query
				for _, name := range []string{alertsMetric, forStateMetric, keptMetric} {
					read.AddSeries(at.Add(-rememberFor-time.Duration(d.group.Interval)-time.Duration(rule.KeepFiringFor)).UnixMilli(), []*labels.Matcher{{Type: labels.MatchEqual, Name: labels.MetricName, Value: name}})
				}
			}
			use.Count(read)
			read.Release()
		}
	}
	return use
}
