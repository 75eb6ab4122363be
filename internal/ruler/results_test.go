package ruler

import (
	"testing"

	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/stretchr/testify/require"
)

func TestResultsTakeHistogramsOfBothKinds(t *testing.T) {
	h := &histogram.Histogram{Count: 5, Sum: 7, PositiveSpans: []histogram.Span{{Length: 2}}, PositiveBuckets: []int64{2, 1}}
	var r results
	_, err := r.AppendHistogram(0, labels.FromStrings("kind", "integer"), 1, h, nil)
	require.NoError(t, err)
	_, err = r.AppendHistogram(0, labels.FromStrings("kind", "float"), 1, nil, h.ToFloat(nil))
	require.NoError(t, err)
	require.Len(t, r.samples.Timeseries, 2)
	for _, series := range r.samples.Timeseries {
		require.Equal(t, []float64{2, 3}, series.Histograms[0].PositiveCounts, series.Labels)
	}
}
