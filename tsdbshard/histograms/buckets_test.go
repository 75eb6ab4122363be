package histograms

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser/posrange"
	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/testing/testsize"
)

func oneOf[T any](rng *rand.Rand, all ...T) T { return all[rng.IntN(len(all))] }

// randomHistogram is plain in about half of all cases. Its counts are those of a rate or a difference.
func randomHistogram(rng *rand.Rand) *histogram.FloatHistogram {
	h := &histogram.FloatHistogram{
		Schema: int32(rng.IntN(11) - 2), ZeroThreshold: oneOf(rng, 0, 0x1p-128, 0x1p-128, 0.001, 1), ZeroCount: oneOf(rng, 0, 0, 0.3, 7, -1),
		Sum: oneOf(rng, 1, 2, 3, 4, 5, 6, 7, 8, math.NaN()),
	}
	h.PositiveSpans, h.PositiveBuckets = randomSide(rng, rng.IntN(5))
	if rng.IntN(8) == 0 {
		h.NegativeSpans, h.NegativeBuckets = randomSide(rng, 2)
	}
	if len(h.PositiveSpans) > 0 {
		h.PositiveSpans[0].Offset = int32(rng.IntN(40)-20) + oneOf[int32](rng, 0, 0, 0, 0, 0, -990, 990, -1070, 1010)<<max(h.Schema, 0)
	}
	h.Count = h.ZeroCount
	for i := range h.PositiveBuckets {
		h.PositiveBuckets[i] *= rng.Float64() - oneOf(rng, 0, 0, 0, 0.1)
		h.Count += h.PositiveBuckets[i]
	}
	h.Count *= oneOf(rng, 1, 1, 1, 1, 1, 0.9, 1.1, 0, -1, math.NaN(), math.Inf(1))
	return h
}

func requireSameFloat(t *testing.T, want, got float64, about ...any) {
	t.Helper()
	if !math.IsNaN(want) || !math.IsNaN(got) {
		require.Equal(t, math.Float64bits(want), math.Float64bits(got), "%v, not %v: %v", want, got, about)
	}
}

func TestBucketsQuantilesAndFractionsHaveTheBitsOfPrometheus(t *testing.T) {
	rng := rand.New(rand.NewPCG(testsize.Seed(t, 1), 2))
	var quantiles, fractions int
	for range testsize.Cases(t, 50_000) {
		h := randomHistogram(rng)
		var buckets []Bucket
		limits := []float64{0, -1, math.Inf(-1), math.Inf(1), math.NaN(), rng.Float64(), 1e-130}
		for all := h.AllBucketIterator(); all.Next(); {
			b := all.At()
			buckets, limits = append(buckets, b), append(limits, b.Upper, (b.Lower+b.Upper)/2)
		}
		require.True(t, slices.Equal(buckets, slices.Collect(Buckets(h))), "%#v", h)

		q := oneOf(rng, 0, 0.5, 1, rng.Float64(), rng.Float64())
		if got, ok := Quantile(q, h); ok {
			want, said := promql.HistogramQuantile(q, h, "", posrange.PositionRange{})
			requireSameFloat(t, want, got, q, h)
			require.Empty(t, said)
			quantiles++
		}
		lower, upper := oneOf(rng, limits...), oneOf(rng, limits...)
		if got, ok := Fraction(lower, upper, h); ok {
			want, said := promql.HistogramFraction(lower, upper, h, "", posrange.PositionRange{})
			requireSameFloat(t, want, got, lower, upper, h)
			require.Empty(t, said)
			fractions++
		}
	}
	require.Greater(t, min(quantiles, fractions), 3000)
}

func TestCopiesInAnArenaShareNoNumbers(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	arena := NewArena(50)
	var want, got []*histogram.FloatHistogram
	for i := range 100 {
		h := randomHistogram(rng)
		h.Sum, h.Count = 1, 2 // NaN would equal nothing
		want, got = append(want, h.Copy()), append(got, arena.Copy(h))
		clear(h.PositiveBuckets)
		if i > 0 {
			_ = append(got[i-1].PositiveBuckets, -1)
			_ = append(got[i-1].PositiveSpans, histogram.Span{})
		}
	}
	require.Equal(t, want, got)
}
