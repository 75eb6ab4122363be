package promql

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"
	upstream "github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"
	"github.com/prometheus/prometheus/schema"
	"github.com/prometheus/prometheus/util/annotations"

	"github.com/quorate/quorate/internal/query/kernel"
)

// quantileOf returns the quantile of a histogram_quantile call if it is a number for
// which Prometheus returns no warning.
func quantileOf(c *parser.Call) (q float64, ok bool) {
	if c.Func.Name != "histogram_quantile" {
		return 0, false
	}
	n, ok := withoutBrackets(c.Args[0]).(*parser.NumberLiteral)
	if !ok || !(n.Val >= 0 && n.Val <= 1) {
		return 0, false
	}
	return n.Val, true
}

// bucketSeries is a bucket of a classic histogram with its values at all steps.
type bucketSeries struct {
	histogram string // the labels without le
	bound     float64
	series    *kernel.Series
}

// quantiles returns a quantile of the histograms whose buckets are in an answer. It
// returns false for unusual buckets, which Prometheus' engine must handle.
func (p *expressionPlan) quantiles(q float64, answer *kernel.Answer) (*kernel.Answer, bool) {
	all := make([]bucketSeries, len(answer.Series))
	for i := range answer.Series {
		s := &answer.Series[i]
		bound, err := strconv.ParseFloat(s.Labels.Get(model.BucketLabel), 64)
		if err != nil || s.Histograms != nil || hasMetadata(s.Labels) {
			return nil, false
		}
		all[i] = bucketSeries{string(s.Labels.BytesWithoutLabels(nil, model.BucketLabel)), bound, s}
	}
	slices.SortFunc(all, func(a, b bucketSeries) int {
		return cmp.Or(cmp.Compare(a.histogram, b.histogram), cmp.Compare(a.bound, b.bound))
	})
	found := &kernel.Answer{Samples: answer.Samples, Warnings: answer.Warnings}
	for len(all) > 0 {
		end := slices.IndexFunc(all, func(b bucketSeries) bool { return b.histogram != all[0].histogram })
		if end < 0 {
			end = len(all)
		}
		buckets := all[:end]
		all = all[end:]
		if len(slices.CompactFunc(slices.Clone(buckets), func(a, b bucketSeries) bool { return a.bound == b.bound })) < len(buckets) {
			return nil, false
		}
		found.Series = append(found.Series, kernel.Series{
			Labels: labels.NewBuilder(buckets[0].series.Labels).Del(model.BucketLabel).Labels(),
			Values: p.quantilesOf(q, buckets, &found.Warnings),
		})
	}
	return found, true
}

// hasMetadata reports whether there are labels that the quantile drops.
func hasMetadata(ls labels.Labels) (some bool) {
	ls.Range(func(l labels.Label) { some = some || schema.IsMetadataLabel(l.Name) })
	return some
}

// quantilesOf returns the quantile of one histogram at each step.
func (p *expressionPlan) quantilesOf(q float64, buckets []bucketSeries, warnings *annotations.Annotations) []float64 {
	values := make([]float64, p.Steps())
	there := make(upstream.Buckets, 0, len(buckets))
	for step := range values {
		there = there[:0]
		for i := range buckets {
			if v := buckets[i].series.Values[step]; !kernel.IsMissing(v) {
				there = append(there, upstream.Bucket{UpperBound: buckets[i].bound, Count: v})
			}
		}
		if len(there) == 0 {
			values[step] = kernel.Missing()
			continue
		}
		value, forced, _, least, most, difference := upstream.BucketQuantile(q, there)
		values[step] = value
		if forced {
			at := p.Start + int64(step)*p.Step
			warnings.Add(annotations.NewHistogramQuantileForcedMonotonicityInfo("", p.position, at, least, most, difference))
		}
	}
	return values
}
