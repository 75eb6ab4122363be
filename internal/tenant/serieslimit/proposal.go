package serieslimit

import (
	"math"
	"time"
)

// proposal is a batch that the leader of a set judges by the limits of its tenant.
type proposal struct {
	accountKey
	shard       Shard
	definitions [][]byte
	limits      Limits
	now         time.Time
}

// stored returns the number of the set's series of a metric, or of the tenant if metric is empty.
func (p *proposal) stored(metric string) int {
	if metric == "" {
		return p.shard.SeriesOf(p.tenant)
	}
	return p.shard.SeriesOfMetric(p.tenant, metric, math.MinInt64)
}

// stillUnknown returns the series that no other sender has brought since the batch was read.
func (p *proposal) stillUnknown(series []newSeries) []newSeries {
	return pick(series, p.shard.Unknown(p.tenant, pick(p.definitions, positionsOf(series))))
}

// byMetric groups series by their metric name.
func (p *proposal) byMetric(series []newSeries) map[string][]newSeries {
	groups := make(map[string][]newSeries)
	for _, s := range series {
		name := string(metricName(p.definitions[s.at]))
		groups[name] = append(groups[name], s)
	}
	return groups
}

// overLimit rejects series for the limit of all series.
func (p *proposal) overLimit(excess []newSeries) Admission {
	return Admission{Excess: withRepeats(p.definitions, positionsOf(excess)), Limit: p.limits.Series}
}

// overMetricLimit rejects series for the limit of their metrics.
func (p *proposal) overMetricLimit(excess []newSeries) Admission {
	return Admission{Excess: withRepeats(p.definitions, positionsOf(excess)), Limit: p.limits.PerMetric, PerMetric: true}
}
