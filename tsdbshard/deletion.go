package tsdbshard

import (
	"fmt"
	"slices"
	"time"

	"github.com/prometheus/prometheus/tsdb"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/wire"
	"github.com/quorate/quorate/tsdbshard/internal/seriestable"
	"github.com/quorate/quorate/tsdbshard/internal/tombstone"
)

// DeleteResult is the result of one delete command (wire.Deletion).
type DeleteResult struct {
	// Sealed reports that the set is sealed and nothing was deleted.
	Sealed bool
	// Series is the number of series that the matchers selected, with or without
	// samples.
	Series int
}

// applyDeletes applies a delete entry. It resolves the matchers before it takes the
// lock, so that readers do not wait for regular expressions.
func (s *Shard) applyDeletes(index uint64, commands [][]byte) ([]any, error) {
	deletions, err := decodeCommands(commands, wire.DecodeDeletion)
	if err != nil {
		return nil, err
	}
	results := make([]any, len(commands))
	var added tombstone.List
	for k := range deletions {
		result := &DeleteResult{Sealed: s.st.bounds.State == quorate.SetSealed}
		results[k] = result
		if result.Sealed {
			continue
		}
		d := &deletions[k]
		series, err := s.selectSeries(d)
		if err != nil {
			return nil, fmt.Errorf("command %d: %w", k, err)
		}
		if result.Series = series.Count(); result.Series > 0 {
			added = append(added, &tombstone.Tombstone{Index: index, MinTime: d.MinTime, MaxTime: d.MaxTime, Series: series})
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	st := s.st
	for _, t := range added {
		st.addTombstone(t)
		st.changes.noteRange(index, t.MinTime, t.MaxTime)
	}
	st.advance(index)
	s.setTombstones(st.tombstones)
	s.metrics.deletes.Add(float64(len(added)))
	return results, nil
}

// addTombstone adds a tombstone. If the live memcache has samples of the deleted series, it is
// frozen first. So every block and memcache with deleted samples ends before the
// delete, and later samples go to others. The newest samples of the series are cleared
// (PROTOCOL 18): a sample that is written again must not count as a duplicate.
func (st *state) addTombstone(t *tombstone.Tombstone) {
	if t.Series.Any(st.live.hasAny) {
		st.freezeLive()
	}
	st.tombstones = append(slices.Clip(st.tombstones), t)
	forgetNewest(st.table, t.Series)
	st.noteForgotten()
	st.noteDelete(t)
}

// forgetNewest clears the newest samples of series.
func forgetNewest(t *seriestable.Table, series tombstone.Runs) {
	for _, run := range series {
		for ref := run.First; ref < run.End; ref++ {
			t.SetNewest(ref, &seriestable.Newest{})
		}
	}
}

// selectSeries returns the series that a deletion's matchers select. Only the apply
// goroutine calls it, so the table does not change during the call.
func (s *Shard) selectSeries(d *wire.Deletion) (tombstone.Runs, error) {
	v := &View{shard: s, st: s.st, catalog: s.st.table.Catalog()}
	r := &indexReader{tv: v.tenant(d.Tenant)}
	selected, err := tsdb.PostingsForMatchers(uncanceled{}, r, d.IndexMatchers()...)
	if err != nil {
		return nil, err
	}
	var series tombstone.Runs
	for selected.Next() {
		ref, err := r.ref(selected.At())
		if err != nil {
			return nil, err
		}
		series = series.Add(ref)
	}
	return series, selected.Err()
}

// uncanceled is the context of Apply's work, which nobody may cancel.
type uncanceled struct{}

func (uncanceled) Deadline() (deadline time.Time, ok bool) { return time.Time{}, false }
func (uncanceled) Done() <-chan struct{}                   { return nil }
func (uncanceled) Err() error                              { return nil }
func (uncanceled) Value(any) any                           { return nil }
