package promql

import (
	"cmp"
	"container/heap"
	"sync/atomic"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/storage"
)

// reorderedSet sorts a tenant's series by their shown labels. It gets them in the order of their stored
// labels, and holds a series back only while a later one may precede it (see leastFrom).
type reorderedSet[S storage.Labels] struct {
	setOf[S]
	room *reorderRoom
	// received counts the bytes from other nodes, whose series have their samples with them. It is
	// nil if query.max_remote_bytes limits those.
	received *atomic.Int64

	waiting seriesHeap[S]
	least   labels.Labels // no unread series precedes these labels
	ended   bool          // all series are read
	current S
	err     error
}

// Next moves to the next series. After an error there is none, because any may be missing.
func (s *reorderedSet[S]) Next() bool {
	for !s.ended && !s.hasNext() {
		s.read()
	}
	if len(s.waiting) == 0 {
		return false
	}
	next := heap.Pop(&s.waiting).(waitingSeries[S])
	s.room.give(next.bytes)
	s.current = next.series
	return true
}

// hasNext reports whether the first waiting series precedes all unread ones.
func (s *reorderedSet[S]) hasNext() bool {
	return len(s.waiting) > 0 && labels.Compare(s.waiting[0].series.Labels(), s.least) <= 0
}

// read adds a series to those that wait.
func (s *reorderedSet[S]) read() {
	before := s.receivedBytes()
	if !s.setOf.Next() {
		s.end()
		return
	}
	bytes := seriesBytes + s.receivedBytes() - before
	if s.err = s.room.take(bytes); s.err != nil {
		s.end()
		return
	}
	series := s.setOf.At()
	heap.Push(&s.waiting, waitingSeries[S]{series, bytes})
	s.least = leastFrom(series.Labels())
}

func (s *reorderedSet[S]) receivedBytes() int64 {
	if s.received == nil {
		return 0
	}
	return s.received.Load()
}

func (s *reorderedSet[S]) end() {
	s.ended = true
	if s.Err() == nil {
		return
	}
	for _, w := range s.waiting {
		s.room.give(w.bytes)
	}
	s.waiting = nil
}

// At returns the current series.
func (s *reorderedSet[S]) At() S { return s.current }

// Err returns the error that ended the series early.
func (s *reorderedSet[S]) Err() error { return cmp.Or(s.err, s.setOf.Err()) }

// waitingSeries is a series, and the memory that it has reserved.
type waitingSeries[S storage.Labels] struct {
	series S
	bytes  int64
}

// seriesHeap is a heap.Interface that has the least labels first.
type seriesHeap[S storage.Labels] []waitingSeries[S]

func (h *seriesHeap[S]) Len() int { return len(*h) }

func (h *seriesHeap[S]) Less(i, j int) bool {
	return labels.Compare((*h)[i].series.Labels(), (*h)[j].series.Labels()) < 0
}

func (h *seriesHeap[S]) Swap(i, j int) { (*h)[i], (*h)[j] = (*h)[j], (*h)[i] }

func (h *seriesHeap[S]) Push(w any) { *h = append(*h, w.(waitingSeries[S])) }

func (h *seriesHeap[S]) Pop() any {
	last := len(*h) - 1
	w := (*h)[last]
	clear((*h)[last:]) // or its samples would stay in memory
	*h = (*h)[:last]
	return w
}
