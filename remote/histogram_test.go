package remote

import (
	"fmt"
	"math"
	"testing"

	"github.com/prometheus/prometheus/model/histogram"
	writev2 "github.com/prometheus/prometheus/prompb/io/prometheus/write/v2"
	"github.com/stretchr/testify/require"
)

// encodeSent returns what is stored of a message.
func encodeSent(t *testing.T, p *writev2.Histogram) ([]byte, error) {
	t.Helper()
	message, err := p.Marshal()
	require.NoError(t, err)
	var sent sentHistogram
	require.True(t, sent.parse(message))
	return sent.appendTo(nil)
}

// FuzzHistogramFields reads two messages, since the second uses the memory of the first.
func FuzzHistogramFields(f *testing.F) {
	spans := []histogram.Span{{Offset: -2, Length: 1}, {Offset: 3, Length: 1}}
	var messages [][]byte
	for _, h := range []*histogram.Histogram{
		{Schema: 10, Count: 607, ZeroCount: 1, PositiveSpans: spans, PositiveBuckets: []int64{1, 300}, NegativeSpans: spans, NegativeBuckets: []int64{300, -296}},
		{Schema: histogram.CustomBucketsSchema, CustomValues: []float64{1, 2}, CounterResetHint: histogram.GaugeType},
	} {
		for _, p := range []writev2.Histogram{writev2.FromIntHistogram(1, 2, h), writev2.FromFloatHistogram(0, 3, h.ToFloat(nil))} {
			message, err := p.Marshal()
			require.NoError(f, err)
			messages = append(messages, message)
		}
	}
	for i := range len(messages) * len(messages) {
		f.Add(messages[i/len(messages)], messages[i%len(messages)])
	}
	f.Fuzz(func(t *testing.T, first, second []byte) {
		var sent sentHistogram
		for _, message := range [][]byte{first, second} {
			var p writev2.Histogram
			wellFormed := p.Unmarshal(message) == nil
			require.Equal(t, wellFormed, sent.parse(message))
			if !wellFormed {
				continue
			}
			if uint32(p.ResetHint) > 3 {
				p.ResetHint = 0
			}
			if math.IsNaN(p.ZeroThreshold) {
				p.ZeroThreshold = 0
			}
			generated := sentHistogram{isFloat: p.IsFloatHistogram(), float: *p.ToFloatHistogram()}
			if !generated.isFloat {
				generated.integer = *p.ToIntHistogram()
			}
			want, wantErr := generated.appendTo(nil)
			got, err := sent.appendTo(nil)
			require.Equal(t, []any{fmt.Sprint(wantErr), want, p.Timestamp, p.StartTimestamp}, []any{fmt.Sprint(err), got, sent.timestamp, sent.start})
		}
	})
}

func TestAZeroThresholdOfNaNIsStoredAsZero(t *testing.T) {
	h := &histogram.Histogram{ZeroThreshold: math.NaN()}
	for _, p := range []writev2.Histogram{writev2.FromIntHistogram(0, 1, h), writev2.FromFloatHistogram(0, 1, h.ToFloat(nil))} {
		zero := p
		zero.ZeroThreshold = 0
		want, err := encodeSent(t, &zero)
		require.NoError(t, err)
		got, err := encodeSent(t, &p)
		require.NoError(t, err)
		require.Equal(t, want, got)
	}
}

func TestBucketIndexesThatOverflowAreRejected(t *testing.T) {
	for _, schema := range []int32{0, 20} { // the second is reduced
		for _, offset := range []int32{math.MinInt32, math.MaxInt32} {
			h := &histogram.Histogram{Schema: schema, Count: 2, PositiveSpans: []histogram.Span{{Offset: offset, Length: 2}}, PositiveBuckets: []int64{1, 0}}
			for _, p := range []writev2.Histogram{writev2.FromIntHistogram(0, 1, h), writev2.FromFloatHistogram(0, 1, h.ToFloat(nil))} {
				_, err := encodeSent(t, &p)
				require.ErrorIs(t, err, histogram.ErrHistogramSpanIndexOutOfRange)
			}
		}
	}
}
