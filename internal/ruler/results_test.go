package ruler

import (
	"testing"

	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/storage"
	"github.com/stretchr/testify/require"
)

func TestResultsTakeHistograms(t *testing.T) {
	h := &histogram.FloatHistogram{Count: 5, Sum: 7, PositiveSpans: []histogram.Span{{Length: 2}}, PositiveBuckets: []float64{2, 3}}
	var r results
	_, err := r.Append(0, labels.FromStrings("job", "shop"), 0, 1, 0, nil, h, storage.AOptions{})
	require.NoError(t, err)
	require.Len(t, r.samples.Timeseries, 1)
	require.Empty(t, r.samples.Timeseries[0].Samples)
	require.Equal(t, []float64{2, 3}, r.samples.Timeseries[0].Histograms[0].PositiveCounts)
}
