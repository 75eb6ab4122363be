package promql

import (
	"slices"

	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/tsdb/chunkenc"
	"github.com/prometheus/prometheus/util/annotations"

	"github.com/quorate/quorate/internal/query/kernel"
)

// stepSet returns the answer to a plan as series with one sample per step. A step
// without a value gets a stale marker, so that the engine does not look for an older
// sample.
type stepSet struct {
	*kernel.Answer
	start, step int64
	at          int
}

// values returns the number of values of all series.
func (s *stepSet) values() (n int64) {
	for i := range s.Series {
		for _, v := range s.Series[i].Values {
			if !kernel.IsMissing(v) {
				n++
			}
		}
		for _, h := range s.Series[i].Histograms {
			if h != nil {
				n += int64(h.Size()+8) / 16 // computed like the engine's count
			}
		}
	}
	return n
}

// Next moves to the next series.
func (s *stepSet) Next() bool {
	s.at++
	return s.at < len(s.Series)
}

// At returns the current series.
func (s *stepSet) At() storage.Series { return stepSeries{s, &s.Series[s.at]} }

// Err returns nil.
func (s *stepSet) Err() error { return nil }

// Warnings returns the storage's warnings.
func (s *stepSet) Warnings() annotations.Annotations { return s.Answer.Warnings }

type stepSeries struct {
	set    *stepSet
	series *kernel.Series
}

// Labels returns the series' labels.
func (s stepSeries) Labels() labels.Labels { return s.series.Labels }

// Iterator reuses an iterator that it returned before.
func (s stepSeries) Iterator(it chunkenc.Iterator) chunkenc.Iterator {
	steps, ok := it.(*stepIterator)
	if !ok {
		steps = new(stepIterator)
	}
	*steps = stepIterator{start: s.set.start, step: s.set.step, series: s.series, at: -1}
	return steps
}

// stepIterator walks the values of a series.
type stepIterator struct {
	start, step int64
	series      *kernel.Series
	at          int
}

func (it *stepIterator) moveTo(at int) chunkenc.ValueType {
	it.at = min(at, len(it.series.Values))
	switch {
	case it.at == len(it.series.Values):
		return chunkenc.ValNone
	case it.series.Histograms != nil && it.series.Histograms[it.at] != nil:
		return chunkenc.ValFloatHistogram
	}
	return chunkenc.ValFloat
}

// Next moves to the next step.
func (it *stepIterator) Next() chunkenc.ValueType { return it.moveTo(it.at + 1) }

// Seek moves to the first step at or after t. It never moves back.
func (it *stepIterator) Seek(t int64) chunkenc.ValueType { //nolint:govet // chunkenc.Iterator, not io.Seeker
	at := max(it.at, 0)
	if t > it.start {
		at = max(at, int((t-it.start+it.step-1)/it.step))
	}
	return it.moveTo(at)
}

// At returns the current time and value.
func (it *stepIterator) At() (int64, float64) { return it.AtT(), it.series.Values[it.at] }

// AtT returns the current time.
func (it *stepIterator) AtT() int64 { return it.start + int64(it.at)*it.step }

// AtST returns 0: results have no start timestamps.
func (*stepIterator) AtST() int64 { return 0 }

// Err returns nil.
func (*stepIterator) Err() error { return nil }

// AtHistogram is never called: results have only float histograms.
func (*stepIterator) AtHistogram(*histogram.Histogram) (int64, *histogram.Histogram) { return 0, nil }

// AtFloatHistogram returns the current time and a histogram that the caller may change.
func (it *stepIterator) AtFloatHistogram(to *histogram.FloatHistogram) (int64, *histogram.FloatHistogram) {
	h := it.series.Histograms[it.at]
	if to == nil {
		return it.AtT(), h.Copy()
	}
	h.CopyTo(to)
	return it.AtT(), to
}

// withAllSteps returns a series from the first step to the last.
func withAllSteps(s kernel.Series, steps int) kernel.Series {
	if len(s.Values) == steps {
		return s
	}
	whole := kernel.Series{Labels: s.Labels, Values: slices.Repeat([]float64{kernel.Missing()}, steps)}
	copy(whole.Values[s.First:], s.Values)
	if s.Histograms != nil {
		whole.Histograms = make([]*histogram.FloatHistogram, steps)
		copy(whole.Histograms[s.First:], s.Histograms)
	}
	return whole
}
