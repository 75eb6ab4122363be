package reader

import (
	"context"
	"slices"
	"sort"

	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/value"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/tsdb/chunkenc"

	"github.com/quorate/quorate/tsdbshard/chunk"
)

// writtenStore gives Prometheus' engine lists of samples as PROTOCOL 46 describes them. Unlike
// suitestore.Model, it has no chunks, and nothing of package promql stands between it and the engine.
type writtenStore []writtenSeries

type writtenSeries struct {
	labels  labels.Labels
	samples []chunk.Sample // ascending
}

func newWrittenStore(all []writtenSeries) (store writtenStore) {
	for _, series := range all {
		samples := slices.Clone(series.samples)
		var before *histogram.FloatHistogram
		for i := range samples {
			s := &samples[i]
			if s.H != nil {
				s.H, s.FH = nil, s.H.ToFloat(nil)
			}
			if s.FH == nil || value.IsStaleNaN(s.FH.Sum) {
				before = nil
				continue
			}
			if s.FH = s.FH.Copy().Compact(0); s.FH.CounterResetHint != histogram.GaugeType {
				if s.FH.CounterResetHint = histogram.UnknownCounterReset; before != nil && !s.FH.DetectReset(before) {
					s.FH.CounterResetHint = histogram.NotCounterReset // saves the engine this call at each step
				}
			}
			before = s.FH
		}
		store = append(store, writtenSeries{series.labels, samples})
	}
	slices.SortFunc(store, func(a, b writtenSeries) int { return labels.Compare(a.labels, b.labels) })
	return store
}

func (w writtenStore) Querier(int64, int64) (storage.Querier, error) {
	return writtenQuerier{storage.NoopQuerier(), w}, nil
}

type writtenQuerier struct {
	storage.Querier
	store writtenStore
}

func (q writtenQuerier) Select(_ context.Context, _ bool, hints *storage.SelectHints, matchers ...*labels.Matcher) storage.SeriesSet {
	set := &writtenSet{SeriesSet: storage.EmptySeriesSet(), rest: make([]writtenSeries, 1)}
	for _, s := range q.store {
		if !labels.Selector(matchers).Matches(s.labels) {
			continue
		}
		if s.samples = s.samples[firstFrom(s.samples, hints.Start):firstFrom(s.samples, hints.End+1)]; len(s.samples) > 0 {
			set.rest = append(set.rest, s)
		}
	}
	return set
}

func firstFrom(samples []chunk.Sample, t int64) int {
	return sort.Search(len(samples), func(i int) bool { return samples[i].T >= t })
}

type writtenSet struct {
	storage.SeriesSet
	rest []writtenSeries // from the current one on
}

func (s *writtenSet) Next() bool         { s.rest = s.rest[1:]; return len(s.rest) > 0 }
func (s *writtenSet) At() storage.Series { return s.rest[0] }

func (s writtenSeries) Labels() labels.Labels { return s.labels }

func (s writtenSeries) Iterator(chunkenc.Iterator) chunkenc.Iterator {
	return &writtenIterator{Iterator: chunkenc.NewNopIterator(), samples: s.samples, at: -1}
}

type writtenIterator struct {
	chunkenc.Iterator
	samples   []chunk.Sample
	at, first int // first is where it has begun to read
}

func (it *writtenIterator) Next() chunkenc.ValueType { it.at++; return it.kind() }

func (it *writtenIterator) Seek(t int64) chunkenc.ValueType { //nolint:govet // chunkenc.Iterator, not io.Seeker
	if to := firstFrom(it.samples, t); to > it.at {
		it.at, it.first = to, to
	}
	return it.kind()
}

func (it *writtenIterator) kind() chunkenc.ValueType {
	switch {
	case it.at >= len(it.samples):
		return chunkenc.ValNone
	case it.samples[it.at].FH != nil:
		return chunkenc.ValFloatHistogram
	}
	return chunkenc.ValFloat
}

func (it *writtenIterator) AtT() int64           { return it.samples[min(max(it.at, 0), len(it.samples)-1)].T }
func (it *writtenIterator) AtST() int64          { return it.samples[it.at].ST }
func (it *writtenIterator) At() (int64, float64) { return it.AtT(), it.samples[it.at].V }

func (it *writtenIterator) AtFloatHistogram(h *histogram.FloatHistogram) (int64, *histogram.FloatHistogram) {
	if h == nil {
		h = new(histogram.FloatHistogram)
	}
	if it.samples[it.at].FH.CopyTo(h); it.at == it.first && h.CounterResetHint != histogram.GaugeType {
		h.CounterResetHint = histogram.NotCounterReset
	}
	return it.AtT(), h
}
