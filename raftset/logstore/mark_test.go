package logstore

import (
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/internal/base/waiting"
)

// staleEnd is a store that still says where its log ended before the last append.
type staleEnd struct {
	Store
	last uint64
}

func (s *staleEnd) LastIndex() (uint64, error) {
	if s.last != 0 {
		return s.last, nil
	}
	return s.Store.LastIndex()
}

// A flush deletes what its snapshot covers while the next entry is appended.
func TestADeletionBehindTheSnapshotDoesNotLowerTheMark(t *testing.T) {
	f := newFiles(t)
	store := new(staleEnd)
	l, err := f.openLog(t, func(o Options) (_ Store, err error) {
		store.Store, err = WAL()(o)
		return store, err
	}, 5)
	must(t, err)
	must(t, l.StoreLogs(entries(1, 6, 1)))
	store.last = 5
	must(t, l.DeleteRange(1, 5))
	store.last = 0
	l.mark.flush()
	if mark, err := f.ReadMark(); err != nil || mark.Index != 6 {
		t.Errorf("the mark in %s is %+v, %v; want 6", filepath.Join(f.Dir, MarkFile), mark, err)
	}
	must(t, l.Close(true))
}

func TestTheMarkOfAReplicatedLogIsWrittenLessOften(t *testing.T) {
	for replicated, every := range map[bool]time.Duration{false: markEvery, true: replicatedMarkEvery} {
		synctest.Test(t, func(t *testing.T) {
			f := newFiles(t)
			l, err := f.openLog(t, WAL(), 0)
			must(t, err)
			l.SetReplicated(replicated)
			must(t, l.StoreLogs(entries(1, 1, 1)))
			for want := range uint64(2) {
				must(t, waiting.For(t.Context(), every*2/3))
				if mark, err := f.ReadMark(); err != nil || mark.Index != want {
					t.Errorf("replicated %t: the mark is %+v, %v; want %d", replicated, mark, err, want)
				}
			}
			must(t, l.Close(true))
		})
	}
}
