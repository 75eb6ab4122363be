package tsdbshard

import (
	"context"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/tsdb"
	"github.com/prometheus/prometheus/tsdb/index"

	"github.com/quorate/quorate/internal/query/cardinality"
	"github.com/quorate/quorate/tsdbshard/block"
	"github.com/quorate/quorate/tsdbshard/internal/idlist"
)

// Stats returns the data of Prometheus' status/tsdb: the number of series, the time
// range of the samples (0 and 0 if there are none), and four lists with their limit
// largest entries. The first list is about the values of the given label.
func (tv *TenantView) Stats(label string, limit int) (*tsdb.Stats, error) {
	s := &tsdb.Stats{NumSeries: tv.info.Series, IndexPostingStats: &index.PostingsStats{}}
	if tv.info.MinTime <= tv.info.MaxTime {
		s.MinTime, s.MaxTime = tv.info.MinTime, tv.info.MaxTime
	}
	r := &indexReader{tv: tv}
	byValue, names, lengths, pairs := cardinality.NewLargest(limit), cardinality.NewLargest(limit), cardinality.NewLargest(limit), cardinality.NewLargest(limit)
	for _, n := range r.nameNumbers() {
		name := tv.view.catalog.NameText(n)
		values := r.values(name)
		ids := values.AppendAll(nil)
		s.IndexPostingStats.NumLabelPairs += len(ids)
		names.Add(name, "", uint64(len(ids)))
		size := uint64(0)
		err := r.lists(ids, func(i int, l *idlist.Snapshot) error {
			value, series := tv.view.catalog.Value(ids[i]), uint64(l.Count())
			if name == label {
				byValue.Add(value, "", series)
			}
			pairs.Add(name, value, series)
			size += labels.SizeOfLabels(name, value, series)
			return nil
		})
		if err != nil {
			return nil, err
		}
		lengths.Add(name, "", size)
	}
	s.IndexPostingStats.CardinalityMetricsStats = byValue.Sorted()
	s.IndexPostingStats.CardinalityLabelStats = names.Sorted()
	s.IndexPostingStats.LabelValueStats = lengths.Sorted()
	s.IndexPostingStats.LabelValuePairsStats = pairs.Sorted()
	return s, nil
}

// LabelCounter counts series by their labels. Every TenantReader of a view is one.
type LabelCounter interface {
	// CountLabels calls visit with each label of the series that match, and with the
	// number of these series that have it. It returns the number of series. Without
	// matchers, all series count. Series whose samples were all deleted may count, too.
	CountLabels(ctx context.Context, matchers []*labels.Matcher, visit func(name, value string, series uint64)) (uint64, error)
}

var (
	_ LabelCounter = (*TenantView)(nil)
	_ LabelCounter = (*block.CanonicalTenant)(nil)
	_ LabelCounter = (*maskedTenant)(nil)
)

// CountLabels calls visit with each label of the series that match, and with the number
// of these series that have it. It returns the number of series. Without matchers, it
// takes all numbers from the index and reads no series.
func (tv *TenantView) CountLabels(ctx context.Context, matchers []*labels.Matcher, visit func(name, value string, series uint64)) (uint64, error) {
	r, v := &indexReader{tv: tv}, tv.view
	if len(matchers) == 0 {
		for _, n := range r.nameNumbers() {
			name := v.catalog.NameText(n)
			values := r.values(name)
			ids := values.AppendAll(nil)
			err := r.lists(ids, func(i int, l *idlist.Snapshot) error {
				visit(name, v.catalog.Value(ids[i]), uint64(l.Count()))
				return ctx.Err()
			})
			if err != nil {
				return 0, err
			}
		}
		return tv.info.Series, nil
	}
	refs, err := r.refsOf(ctx, matchers)
	if err != nil {
		return 0, err
	}
	var found cardinality.Occurrences
	for i, ref := range refs {
		if i%checkContextEvery == 0 && ctx.Err() != nil {
			return 0, ctx.Err()
		}
		it, _ := v.catalog.IDs(ref)
		for id, ok := it.Next(); ok; id, ok = it.Next() {
			found.Add(id)
		}
	}
	err = found.Each(func(id, series uint32) error {
		visit(v.catalog.Name(id), v.catalog.Value(id), uint64(series))
		return nil
	})
	return uint64(len(refs)), err
}
