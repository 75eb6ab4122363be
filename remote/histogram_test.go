package remote

import (
	"math"
	"testing"

	"github.com/prometheus/prometheus/model/histogram"
	writev2 "github.com/prometheus/prometheus/prompb/io/prometheus/write/v2"
	"github.com/stretchr/testify/require"
)

func TestAZeroThresholdOfNaNIsStoredAsZero(t *testing.T) {
	h := &histogram.Histogram{ZeroThreshold: math.NaN()}
	for _, p := range []writev2.Histogram{writev2.FromIntHistogram(0, 1, h), writev2.FromFloatHistogram(0, 1, h.ToFloat(nil))} {
		zero := p
		zero.ZeroThreshold = 0
		want, err := appendHistogram(nil, &zero)
		require.NoError(t, err)
		got, err := appendHistogram(nil, &p)
		require.NoError(t, err)
		require.Equal(t, want, got)
	}
}

func TestBucketIndexesThatOverflowAreRejected(t *testing.T) {
	for _, schema := range []int32{0, 20} { // the second is reduced
		for _, offset := range []int32{math.MinInt32, math.MaxInt32} {
			h := &histogram.Histogram{Schema: schema, Count: 2, PositiveSpans: []histogram.Span{{Offset: offset, Length: 2}}, PositiveBuckets: []int64{1, 0}}
			for _, p := range []writev2.Histogram{writev2.FromIntHistogram(0, 1, h), writev2.FromFloatHistogram(0, 1, h.ToFloat(nil))} {
				_, err := appendHistogram(nil, &p)
				require.ErrorIs(t, err, histogram.ErrHistogramSpanIndexOutOfRange)
			}
		}
	}
}
