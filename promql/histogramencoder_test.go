package promql

import (
	"math/rand/v2"
	"slices"
	"testing"

	jsoniter "github.com/json-iterator/go"
	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/model/labels"
	upstream "github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"
	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/testing/testhistograms"
)

func TestHistogramsAreEncodedAsByPrometheus(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	for range 60 {
		series := upstream.Series{Metric: labels.FromStrings("a", "b")}
		for _, s := range testhistograms.Any(rng).Series(rng, -5000, 1500, 30) {
			if s.H != nil {
				s.FH = s.H.ToFloat(nil)
			}
			if s.FH != nil {
				series.Histograms = append(series.Histograms, upstream.HPoint{T: s.T, H: s.FH})
			}
		}
		want, err := jsoniter.ConfigCompatibleWithStandardLibrary.Marshal(series)
		require.NoError(t, err)
		got, err := appendPieces(nil, []parser.Value{upstream.Matrix{series}})
		require.NoError(t, err)
		require.Equal(t, string(want)+",", string(got))
	}
}

func TestALongSeriesOfHistogramsIsEncodedInPieces(t *testing.T) {
	h := &histogram.FloatHistogram{PositiveSpans: []histogram.Span{{Length: 99}}, PositiveBuckets: slices.Repeat([]float64{0.5}, 99)}
	var all upstream.Matrix
	for _, n := range []int64{100, 1, 2, 80, 41, 3} {
		var s upstream.Series
		for at := range n {
			s.Histograms = append(s.Histograms, upstream.HPoint{T: at, H: h})
		}
		all = append(all, s)
	}
	want, err := jsoniter.ConfigCompatibleWithStandardLibrary.Marshal(all)
	require.NoError(t, err)
	got, pieces := []byte("["), piecesOf(all)
	require.Greater(t, len(pieces), len(all))
	for some := range slices.Chunk(pieces, piecesAtOnce) {
		got, err = appendPieces(got, some)
		require.NoError(t, err)
	}
	require.Equal(t, string(want), string(got[:len(got)-1])+"]")
}
