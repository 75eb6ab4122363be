package takeback

import (
	"math"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/tenant/retention"
	"github.com/quorate/quorate/metasvc/clusterstate"
)

// reach says which samples of a point's bucket are still worth taking back. Times are in ms.
type reach struct {
	now, end int64
	// general is where the retention of the point's policy ends. from is that for any series.
	general, from int64
	// rules are those with retention filters, by the point's tenants. A series is taken if the point's
	// or today's keeps it.
	rules     map[quorate.TenantID][]retention.Rule
	point     *clusterstate.State
	selectors retention.Selectors
}

func newReach(point *clusterstate.State, b *clusterstate.BucketRecord, today []clusterstate.Tenant, now int64) *reach {
	policy := point.Policies[b.Policy]
	general := now - policy.Retention.Milliseconds()
	r := &reach{now: now, end: b.Range.End, general: general, from: general, rules: make(map[quorate.TenantID][]retention.Rule), point: point}
	add := func(id quorate.TenantID, rule retention.Rule) {
		if len(rule.Filters) > 0 && !rule.Visible(r.end, now).None() {
			r.rules[id], r.from = append(r.rules[id], rule), min(r.from, b.Range.Start)
		}
	}
	for id, t := range point.Tenants {
		add(id, policy.RuleOf(t))
	}
	for i := range today {
		for name := range today[i].Names() {
			if then := point.TenantByName[name]; then != nil {
				add(then.ID, policy.RuleOf(&today[i]))
			}
		}
	}
	return r
}

// oldest returns the time of the oldest sample to take of a series.
func (r *reach) oldest(tenant quorate.TenantID, series labels.Labels) int64 {
	for _, rule := range r.rules[tenant] {
		// In doubt, the write decides.
		if keep, err := r.selectors.RetentionOf(rule, series); err != nil || r.end > r.now-keep.Milliseconds() {
			return math.MinInt64
		}
	}
	if t := r.point.Tenants[tenant]; t != nil && len(t.RetentionFilters) > 0 {
		return math.MaxInt64
	}
	return r.general
}
