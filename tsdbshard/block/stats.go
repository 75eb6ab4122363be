package block

import (
	"context"
	"fmt"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/tsdb"
	"github.com/prometheus/prometheus/tsdb/index"

	"github.com/quorate/quorate/internal/base/cursor"
	"github.com/quorate/quorate/internal/query/cardinality"
	"github.com/quorate/quorate/internal/query/selection"
)

// Stats returns the data of Prometheus' status/tsdb: the number of series, the time
// range of the samples (0 and 0 if there are none), and four lists with their limit
// largest entries. The first list is about the values of the given label.
func (t *CanonicalTenant) Stats(label string, limit int) (*tsdb.Stats, error) {
	s := &tsdb.Stats{NumSeries: t.NumSeries(), IndexPostingStats: &index.PostingsStats{}}
	if t.entry.samples > 0 {
		s.MinTime, s.MaxTime = t.entry.mint, t.entry.maxt
	}
	all, err := t.labelNames()
	if err != nil {
		return nil, err
	}
	byValue, names, lengths, pairs := cardinality.NewLargest(limit), cardinality.NewLargest(limit), cardinality.NewLargest(limit), cardinality.NewLargest(limit)
	for i := range all {
		n := &all[i]
		s.IndexPostingStats.NumLabelPairs += int(n.values)
		names.Add(n.name, "", uint64(n.values))
		size := uint64(0)
		err := t.f.eachValue(t.cache, t.entry.firstPair+n.first, n.values, func(_ uint32, value string, series uint32) bool {
			if n.name == label {
				byValue.Add(value, "", uint64(series))
			}
			pairs.Add(n.name, value, uint64(series))
			size += labels.SizeOfLabels(n.name, value, uint64(series))
			return true
		})
		if err != nil {
			return nil, err
		}
		lengths.Add(n.name, "", size)
	}
	s.IndexPostingStats.CardinalityMetricsStats = byValue.Sorted()
	s.IndexPostingStats.CardinalityLabelStats = names.Sorted()
	s.IndexPostingStats.LabelValueStats = lengths.Sorted()
	s.IndexPostingStats.LabelValuePairsStats = pairs.Sorted()
	return s, nil
}

// CountLabels calls visit with each label of the series that match, and with the number
// of these series that have it. It returns the number of series. Without matchers, it
// takes all numbers from the index and reads no series.
func (t *CanonicalTenant) CountLabels(ctx context.Context, matchers []*labels.Matcher, visit func(name, value string, series uint64)) (uint64, error) {
	names, err := t.labelNames()
	if err != nil {
		return 0, err
	}
	r := newIndexReader(t, names)
	if len(matchers) > 0 {
		return r.countSelected(ctx, matchers, visit)
	}
	for i := range names {
		err := r.eachValue(ctx, &names[i], func(value string, _, series uint32) bool {
			visit(names[i].name, value, uint64(series))
			return true
		})
		if err != nil {
			return 0, err
		}
	}
	return t.NumSeries(), nil
}

func (r *indexReader) countSelected(ctx context.Context, matchers []*labels.Matcher, visit func(name, value string, series uint64)) (series uint64, err error) {
	selected, err := selection.Select(ctx, r, matchers)
	if err != nil {
		return 0, fmt.Errorf("count series: %w", err)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	var found cardinality.Occurrences
	for place := range selected.All() {
		if series++; series%checkContextEvery == 0 && ctx.Err() != nil {
			return 0, ctx.Err()
		}
		number := r.t.entry.firstSeries + place
		row, err := r.rowLocked(number)
		if err != nil {
			return 0, err
		}
		c := cursor.Cursor{B: row}
		if r.pairs = readPairs(&c, r.pairs[:0], r.t.entry.pairs); c.Bad {
			return 0, r.damaged(number, "labels")
		}
		for _, p := range r.pairs {
			found.Add(p)
		}
	}
	name := 0
	return series, found.Each(func(pair, count uint32) error {
		for pair >= r.names[name].first+r.names[name].values {
			name++
		}
		value, err := r.valueLocked(name, r.t.entry.firstPair+pair)
		if err == nil {
			visit(r.names[name].name, value, uint64(count))
		}
		return err
	})
}
