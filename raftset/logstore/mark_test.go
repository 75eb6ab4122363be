package logstore

import (
	"path/filepath"
	"testing"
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
