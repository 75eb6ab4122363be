package suitestore

import (
	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/tsdb/chunkenc"
	"github.com/prometheus/prometheus/tsdb/chunks"
)

// listed is storage.NewListSeries, except that it gives out copies of its
// histograms, since the engine calculates in place.
func listed(ls labels.Labels, samples []chunks.Sample) storage.Series {
	return &storage.SeriesEntry{Lset: ls, SampleIteratorFn: func(chunkenc.Iterator) chunkenc.Iterator {
		return &copyingIterator{storage.NewListSeriesIterator(sampleList(samples))}
	}}
}

// sampleList is storage.Samples over a slice.
type sampleList []chunks.Sample

func (l sampleList) Get(i int) chunks.Sample { return l[i] }
func (l sampleList) Len() int                { return len(l) }

// copyingIterator copies a histogram into the one that its caller passes.
//
// storage.NewListSeriesIteratorWithCopy does the same, but its type embeds a pointer. In Go 1.26, each
// call of a method that is promoted from such a pointer leaves a frame on the race detector's own
// stack (like golang/go#81478). The detector hashes that stack again and again, so a test that reads
// millions of samples would take hours.
type copyingIterator struct{ chunkenc.Iterator }

func (it *copyingIterator) AtHistogram(into *histogram.Histogram) (int64, *histogram.Histogram) {
	t, stored := it.Iterator.AtHistogram(nil)
	if into == nil || stored == nil {
		return t, stored
	}
	stored.CopyTo(into)
	return t, into
}

func (it *copyingIterator) AtFloatHistogram(into *histogram.FloatHistogram) (int64, *histogram.FloatHistogram) {
	t, stored := it.Iterator.AtFloatHistogram(nil)
	if into == nil || stored == nil {
		return t, stored
	}
	stored.CopyTo(into)
	return t, into
}
