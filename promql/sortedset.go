package promql

import (
	"cmp"
	"context"
	"slices"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/storage"
)

type sortShareKey struct{}

// withSortsIn returns a context whose selections reserve the memory of their sorts in a share.
func withSortsIn(ctx context.Context, s *share) context.Context {
	return context.WithValue(ctx, sortShareKey{}, s)
}

// sortedSet has the series of a set that was read to its end.
type sortedSet[S storage.Labels] struct {
	setOf[S]
	share  *share // nil if the request has none
	series []S
	next   int
	err    error
}

// sortSet sorts a set by labels. It holds all series in memory, so it is only for the few tenants
// that need it. It stops at the limits of the context's share, if there is one.
func sortSet[S storage.Labels](ctx context.Context, set setOf[S]) setOf[S] {
	s := &sortedSet[S]{setOf: set}
	s.share, _ = ctx.Value(sortShareKey{}).(*share)
	for set.Next() {
		s.series = append(s.series, set.At())
		if s.err = s.reserveLast(); s.err != nil {
			s.series = nil
			return s
		}
	}
	slices.SortFunc(s.series, func(a, b S) int { return labels.Compare(a.Labels(), b.Labels()) })
	return s
}

// reserveLast reserves the memory of the series that was appended last.
func (s *sortedSet[S]) reserveLast() error {
	if s.share == nil {
		return nil
	}
	if err := s.share.mayRead(len(s.series)); err != nil {
		return err
	}
	return s.share.takeBytes(seriesBytes)
}

// Next moves to the next series. After an error there is none, since any may be missing.
func (s *sortedSet[S]) Next() bool {
	s.next++
	if s.next > len(s.series) || s.Err() != nil {
		return false
	}
	if s.share != nil { // the caller reserves the series from here on
		s.err = s.share.takeBytes(-seriesBytes)
	}
	return s.err == nil
}

// At returns the current series.
func (s *sortedSet[S]) At() S { return s.series[s.next-1] }

// Err returns the error that ended the series early.
func (s *sortedSet[S]) Err() error { return cmp.Or(s.err, s.setOf.Err()) }
