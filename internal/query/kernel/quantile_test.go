package kernel

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestQuantilesAreThoseOfSortedValues(t *testing.T) {
	rng := rand.New(rand.NewPCG(2, 2))
	var s selector
	for round := range 1500 {
		values := make([]float64, 1+rng.IntN(1<<rng.IntN(14)))
		for i := range values {
			values[i] = []float64{
				rng.NormFloat64(), float64(rng.IntN(3)), float64(i), float64(-i),
				float64(i % 17), // a period that the sample of the values may have too
				[]float64{math.NaN(), math.Inf(1), math.Inf(-1), 1}[min(rng.IntN(200), 3)],
			}[round%6]
		}
		q := []float64{0, 1, 0.5, 0.99, rng.Float64()}[rng.IntN(5)]
		sorted := slices.Sorted(slices.Values(values)) // NaN first
		rank := q * float64(len(values)-1)
		weight := rank - math.Floor(rank)
		want := sorted[int(rank)]*(1-weight) + sorted[min(int(rank)+1, len(values)-1)]*weight
		got := s.quantile(q, values)
		require.True(t, got == want || got != got && want != want, "quantile %v of %d values is %v, want %v", q, len(values), got, want)
	}
}

func BenchmarkQuantile(b *testing.B) {
	rng, values := rand.New(rand.NewPCG(2, 2)), make([]float64, 86_400)
	for i := range values {
		values[i] = rng.NormFloat64()
	}
	var s selector
	for b.Loop() {
		s.quantile(0.95, values)
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*len(values)), "ns/sample")
}
