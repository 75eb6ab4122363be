package e2e

import (
	"fmt"

	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/prompb"
	"github.com/prometheus/prometheus/tsdb/chunkenc"
)

// isHistogram tells whether a series has native histograms.
func (s shape) isHistogram(series int) bool { return s.histograms > 0 && series%s.histograms == 0 }

// histogram returns the sample as a native histogram whose sum is its value. Buckets appear and
// vanish, and counts fall back to zero, because the encoding of a chunk depends on both. Every
// other series is a gauge with negative buckets.
func (id sampleID) histogram() *histogram.Histogram {
	count := int64(id.tick % 7)
	h := &histogram.Histogram{Schema: 2, Sum: id.value(), ZeroThreshold: 0.001}
	if count == 0 {
		return h
	}
	h.PositiveSpans, h.PositiveBuckets = []histogram.Span{{Offset: int32(id.tick % 3), Length: 2}}, []int64{count, 1}
	h.Count = uint64(2*count + 1)
	if id.series%2 == 1 {
		h.CounterResetHint = histogram.GaugeType
		h.NegativeSpans, h.NegativeBuckets = []histogram.Span{{Offset: int32(id.tick % 40), Length: 1}}, []int64{count}
		h.Count += uint64(count)
	}
	return h
}

// timeSeries returns a sample as the writer sends it.
func (w *writer) timeSeries(id sampleID) prompb.TimeSeries {
	series, ts := prompb.TimeSeries{Labels: prompb.FromLabels(w.labels(id.series), nil)}, w.time(id.tick)
	switch {
	case !w.isHistogram(id.series):
		series.Samples = []prompb.Sample{{Timestamp: ts, Value: id.value()}}
	case id.series%3 == 0:
		series.Histograms = []prompb.Histogram{prompb.FromFloatHistogram(ts, id.histogram().ToFloat(nil))}
	default:
		series.Histograms = []prompb.Histogram{prompb.FromIntHistogram(ts, id.histogram())}
	}
	return series
}

// identify returns which sample an iterator is at, or an error if no writer has sent that.
func (l *load) identify(it chunkenc.Iterator, kind chunkenc.ValueType) (sampleID, error) {
	var value float64
	var h *histogram.FloatHistogram
	if kind == chunkenc.ValFloat {
		_, value = it.At()
	} else {
		_, h = it.AtFloatHistogram(nil)
		value = h.Sum
	}
	id, ok := sampleOf(value)
	switch {
	case !ok || id.writer >= len(l.writers) || !l.writers[id.writer].hasSent(id.series, id.tick):
		return id, fmt.Errorf("the value %f, which was never sent", value)
	case l.writers[id.writer].isHistogram(id.series) != (h != nil):
		return id, fmt.Errorf("%+v as a sample of type %v", id, kind)
	case h != nil && !h.Copy().Compact(0).Equals(id.histogram().ToFloat(nil)): // a chunk adds empty buckets
		return id, fmt.Errorf("%+v as %v, but %v was sent", id, h, id.histogram())
	}
	return id, nil
}
