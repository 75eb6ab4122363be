package logstore

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/hashicorp/go-hclog"
	wal "github.com/hashicorp/raft-wal"
	"github.com/hashicorp/raft-wal/types"

	"github.com/quorate/quorate/internal/testing/testwait"
)

// stuckList is a segment list that takes the first commit, which makes the log,
// and fails all later ones: the state between a segment's sealing and its
// succession, kept for as long as one likes.
type stuckList struct {
	segmentList
	commits, failures int
}

func (s *stuckList) CommitState(state types.PersistentState) error {
	if s.commits++; s.commits > 1 {
		s.failures++
		return errors.New("no space left on device")
	}
	return s.segmentList.CommitState(state)
}

func openTestWAL(t *testing.T, dir string, list types.MetaStore) *wal.WAL {
	t.Helper()
	w, err := wal.Open(dir, wal.WithMetaStore(list), wal.WithSegmentSize(segmentBytes), wal.WithLogger(hclog.NewNullLogger()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = w.Close() })
	return w
}

// fillSegment appends entries until one seals the segment, and returns its index.
func fillSegment(t *testing.T, w *wal.WAL, dir string) uint64 {
	t.Helper()
	for index := uint64(1); ; index++ {
		if err := w.StoreLog(entry(index, 2, 3000)); err != nil {
			t.Fatal(err)
		}
		if scan := scanOnlySegment(t, dir); scan.indexStart != 0 {
			return index
		}
	}
}

func onlySegment(t *testing.T, dir string) string {
	t.Helper()
	names, err := filepath.Glob(filepath.Join(dir, "*.wal"))
	if err != nil || len(names) != 1 {
		t.Fatalf("the log has the segments %v, %v; want one", names, err)
	}
	return names[0]
}

func scanOnlySegment(t *testing.T, dir string) segmentScan {
	t.Helper()
	return scanSegmentFile(t, onlySegment(t, dir))
}

func scanSegmentFile(t *testing.T, path string) segmentScan {
	t.Helper()
	f, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	scan, err := scanSegment(f)
	if err != nil {
		t.Fatal(err)
	}
	return scan
}

// wedgedLog makes a log whose tail is sealed and has no successor.
func wedgedLog(t *testing.T) (dir string, last uint64) {
	t.Helper()
	dir = t.TempDir()
	w := openTestWAL(t, dir, &stuckList{})
	last = fillSegment(t, w, dir)
	testwait.For(t, "the succession to fail", func() bool {
		// The next append waits for it.
		return errors.Is(w.StoreLog(entry(last+1, 2, 3000)), wal.ErrSealed)
	})
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return dir, last
}

func TestASealedTailWithoutSuccessorIsMended(t *testing.T) {
	dir, last := wedgedLog(t)

	// This is what raft-wal makes of it.
	w := openTestWAL(t, dir, &segmentList{})
	for range 2 {
		if err := w.StoreLog(entry(last+1, 2, 3000)); !errors.Is(err, wal.ErrSealed) {
			t.Fatalf("without the repair an append gives %v; the test shows nothing unless it is ErrSealed", err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}

	for range 2 {
		w = openTestWAL(t, dir, &segmentList{repair: true})
		wantEntries(t, w, entries(1, last, 2)...)
		last++
		if err := w.StoreLog(entry(last, 2, 3000)); err != nil {
			t.Fatal(err)
		}
		if err := w.Close(); err != nil {
			t.Fatal(err)
		}
	}
	wantEntries(t, openTestWAL(t, dir, &segmentList{repair: true}), entries(1, last, 2)...)
}

func TestATornSealingBatchIsMended(t *testing.T) {
	for name, unclean := range map[string]bool{"after an unclean stop": true, "even after a clean one": false} {
		t.Run(name, func(t *testing.T) {
			dir, last := wedgedLog(t)
			// The commit frame of the sealing batch never reached the disk.
			end := scanOnlySegment(t, dir).end
			f, err := os.OpenFile(onlySegment(t, dir), os.O_RDWR, 0)
			if err != nil {
				t.Fatal(err)
			}
			if _, err := f.WriteAt(make([]byte, frameHeaderLen), end-frameHeaderLen); err != nil {
				t.Fatal(err)
			}
			if err := f.Close(); err != nil {
				t.Fatal(err)
			}
			last-- // its entry was never acknowledged

			w := openTestWAL(t, dir, &segmentList{})
			if err := w.StoreLog(entry(last+1, 2, 3000)); !errors.Is(err, wal.ErrSealed) {
				t.Fatalf("without the repair an append gives %v; the test shows nothing unless it is ErrSealed", err)
			}
			if err := w.Close(); err != nil {
				t.Fatal(err)
			}

			w = openTestWAL(t, dir, &segmentList{repair: true, unclean: unclean})
			wantEntries(t, w, entries(1, last, 2)...)
			for range 30 {
				last++
				if err := w.StoreLog(entry(last, 2, 3000)); err != nil {
					t.Fatal(err)
				}
			}
			wantEntries(t, w, entries(1, last, 2)...)
		})
	}
}

func TestATailThatCannotBeRewrittenIsNotOpened(t *testing.T) {
	dir, _ := wedgedLog(t)
	before, err := os.ReadFile(filepath.Join(dir, segmentsFile))
	if err != nil {
		t.Fatal(err)
	}
	// The error is that of a file that does not exist, as for a tail that a
	// crash kept from being made.
	if err := os.Symlink(filepath.Join(dir, "missing", "file"), onlySegment(t, dir)+".tmp"); err != nil {
		t.Fatal(err)
	}
	list := &segmentList{repair: true, unclean: true}
	if _, err := list.Load(dir); err == nil {
		t.Error("the list was loaded")
	}
	if after, err := os.ReadFile(filepath.Join(dir, segmentsFile)); err != nil || !slices.Equal(after, before) {
		t.Errorf("the list was changed, %v", err)
	}
}
