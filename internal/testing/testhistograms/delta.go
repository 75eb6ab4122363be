package testhistograms

import (
	"maps"
	"math"
	"math/rand/v2"
	"slices"

	"github.com/prometheus/prometheus/model/histogram"
)

// Delta returns the observations of one interval, as an OpenTelemetry SDK reports them: in the finest
// schema in which they span at most 160 buckets. Of the kind, only Custom and Observations count.
func (k Kind) Delta(rng *rand.Rand) *histogram.Histogram {
	const maxSize, maxSchema = 160, 8
	s := source{Kind: Kind{Gauge: true, Custom: k.Custom}, rng: rng, schema: maxSchema}
	s.restart(0)
	for range int(math.Ceil(k.Observations * (0.5 + rng.Float64()))) {
		s.observe()
	}
	for !k.Custom && len(s.buckets[0]) > 0 {
		if indexes := slices.Collect(maps.Keys(s.buckets[0])); slices.Max(indexes)-slices.Min(indexes) < maxSize {
			break
		}
		s.halve()
	}
	return s.sample(0, histogram.GaugeType).H.Compact(2) // the gaps that Prometheus' translator leaves
}
