package serieslimit

import "math"

// Limits are a tenant's limits of active series. 0 means none.
type Limits struct {
	// Series is the maximum in the whole cluster.
	Series int
	// PerMetric is the maximum of series with the same metric name in the whole cluster.
	PerMetric int
	// Sets is the number of sets that share the limits.
	Sets int
}

// perMetric returns the maximum of series of a metric in one set. Series are spread by
// their hash, so that the sets have about equally many. The part has room for five times the
// standard deviation, so that no set refuses series of a metric below its limit.
func (l Limits) perMetric() int {
	sets := float64(max(l.Sets, 1))
	mean := float64(l.PerMetric) / sets
	return int(math.Ceil(mean + 5*math.Sqrt(mean*(1-1/sets))))
}

// latePerSet returns the part of Series by which a set judges late series. On time, the sets would
// have borrowed from each other, so the margin is wider than that of perMetric. By Bernstein's
// inequality, a tenant within its limit exceeds the part with a probability below e^-50.
func (l Limits) latePerSet() int {
	mean := float64(l.Series) / float64(max(l.Sets, 1))
	if part := mean + 10*math.Sqrt(mean) + 100; part < float64(l.Series) {
		return int(part)
	}
	return l.Series
}
