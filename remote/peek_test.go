package remote

import (
	"math"
	"slices"
	"testing"

	"github.com/prometheus/prometheus/prompb"
	writev2 "github.com/prometheus/prometheus/prompb/io/prometheus/write/v2"
	"github.com/stretchr/testify/require"
)

func TestABodyIsClassifiedByItsFirstSeries(t *testing.T) {
	old, current := v1Series([]prompb.Sample{{Timestamp: exampleTime - 1}}, "__name__", "a"), v1Series(oneSample, "__name__", "b")
	afterOld := func(n int) marshaler {
		return v1Request(append(slices.Repeat([]prompb.TimeSeries{old}, n), current)...)
	}
	histogramV1 := func(at int64) marshaler {
		return v1Request(old, prompb.TimeSeries{Histograms: []prompb.Histogram{{Sum: 1, Timestamp: at}}})
	}
	floatV2 := func(at int64) marshaler {
		return newV2().add(func(s *writev2.TimeSeries) { s.Samples[0].Timestamp = at }, "__name__", "a").request()
	}
	histogramV2 := func(at int64) marshaler {
		return newV2().add(func(s *writev2.TimeSeries) {
			s.Samples, s.Histograms = nil, []writev2.Histogram{{Sum: 1, Timestamp: at}}
		}, "__name__", "a").request()
	}
	for name, c := range map[string]struct {
		version version
		request marshaler
		current bool
	}{
		"an old float":                 {version1, v1Request(old), false},
		"a current one after some old": {version1, afterOld(peekSeries - 1), true},
		"a current one after many old": {version1, afterOld(peekSeries), false},
		"only metadata":                {version1, &prompb.WriteRequest{Metadata: []prompb.MetricMetadata{{Help: "a"}}}, true},
		"an old histogram":             {version1, histogramV1(exampleTime - 1), false},
		"a current histogram":          {version1, histogramV1(exampleTime), true},
		"an old float of 2.0":          {version2, floatV2(exampleTime - 1), false},
		"a current float of 2.0":       {version2, floatV2(exampleTime), true},
		"an old histogram of 2.0":      {version2, histogramV2(exampleTime - 1), false},
		"a current histogram of 2.0":   {version2, histogramV2(exampleTime), true},
	} {
		t.Run(name, func(t *testing.T) {
			body, err := c.request.Marshal()
			require.NoError(t, err)
			want := int64(exampleTime - 1)
			if c.current {
				want = exampleTime
			}
			require.Equal(t, want, peekNewest(c.version, body, exampleTime))
		})
	}
}

func FuzzPeekNewest(f *testing.F) {
	f.Add(exampleBodyV1(2))
	f.Add(exampleBodyV2(2))
	f.Fuzz(func(t *testing.T, body []byte) {
		for _, v := range []version{version1, version2} {
			first, newest := peekNewest(v, body, math.MinInt64), peekNewest(v, body, math.MaxInt64)
			require.LessOrEqual(t, first, newest)
		}
	})
}
