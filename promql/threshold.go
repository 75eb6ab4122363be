package promql

import (
	"math"

	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/tsdb/chunkenc"
)

// Prometheus never finishes adding a histogram whose zero threshold is NaN. Writes reject those, but
// earlier releases have stored them. So its engine reads such a threshold as 0, as kernels do.

// thresholdSeries is a series without zero thresholds of NaN.
type thresholdSeries struct{ storage.Series }

// Iterator reuses an iterator that it returned before.
func (s thresholdSeries) Iterator(it chunkenc.Iterator) chunkenc.Iterator {
	own, ok := it.(*thresholdIterator)
	if !ok {
		own = &thresholdIterator{it}
	}
	own.Iterator = s.Series.Iterator(own.Iterator)
	return own
}

type thresholdIterator struct{ chunkenc.Iterator }

// AtHistogram returns the current histogram.
func (it *thresholdIterator) AtHistogram(h *histogram.Histogram) (int64, *histogram.Histogram) {
	t, h := it.Iterator.AtHistogram(h)
	if math.IsNaN(h.ZeroThreshold) {
		h.ZeroThreshold = 0
	}
	return t, h
}

// AtFloatHistogram returns the current histogram with float counts.
func (it *thresholdIterator) AtFloatHistogram(h *histogram.FloatHistogram) (int64, *histogram.FloatHistogram) {
	t, h := it.Iterator.AtFloatHistogram(h)
	if math.IsNaN(h.ZeroThreshold) {
		h.ZeroThreshold = 0
	}
	return t, h
}
