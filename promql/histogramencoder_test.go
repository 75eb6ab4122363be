package promql

import (
	"math/rand/v2"
	"testing"

	jsoniter "github.com/json-iterator/go"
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
