package trash

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"
	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate"
)

// clockAt is a wall clock that tests move.
type clockAt struct{ at time.Time }

func (c *clockAt) now() time.Time { return c.at }

// trashFor makes a trash with a clock and a file system that has so much space.
func trashFor(t *testing.T, limits Limits, clock *clockAt, free *int64) *Trash {
	t.Helper()
	tr, err := Open(Config{
		Dir: t.TempDir(), Limits: limits, Now: clock.now, Logger: slog.New(slog.DiscardHandler),
		Sealed: func() (map[quorate.ReplicaID]bool, int64) { return nil, 0 },
	})
	if err != nil {
		t.Fatal(err)
	}
	tr.cfg.Free = func(string) (int64, error) { return *free, nil }
	return tr
}

func (t *Trash) names(tb testing.TB) (names []string) {
	tb.Helper()
	entries, err := os.ReadDir(t.cfg.Dir)
	if err != nil {
		tb.Fatal(err)
	}
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names
}

func TestTheTrashKeepsEntriesForTheirTime(t *testing.T) {
	clock, free := &clockAt{time.UnixMilli(1_000_000)}, int64(1)
	tr := trashFor(t, Limits{Keep: time.Hour}, clock, &free)
	for i := range 3 {
		entry, err := tr.NewEntry(quorate.ReplicaSetID(i+1), 7)
		if err != nil {
			t.Fatal(err)
		}
		if err := os.MkdirAll(filepath.Join(entry, "sets", "deep"), 0o700); err != nil {
			t.Fatal(err)
		}
		clock.at = clock.at.Add(20 * time.Minute)
	}
	for _, tc := range []struct {
		after time.Duration
		want  int
	}{{-time.Second, 3}, {time.Second, 2}, {20 * time.Minute, 1}, {time.Hour, 0}} {
		clock.at = time.UnixMilli(1_000_000).Add(time.Hour + tc.after)
		if err := tr.Sweep(t.Context()); err != nil {
			t.Fatal(err)
		}
		if names := tr.names(t); len(names) != tc.want {
			t.Errorf("an hour and %v after the first entry the trash holds %v, want %d entries", tc.after, names, tc.want)
		}
	}
}

func TestTheTrashGivesSpaceBackAtOnceWhenItIsShort(t *testing.T) {
	clock, free := &clockAt{time.UnixMilli(1_000_000)}, int64(50)
	tr := trashFor(t, Limits{Keep: time.Hour, MinFreeBytes: 100}, clock, &free)
	for i := range 4 {
		clock.at = clock.at.Add(time.Second)
		if _, err := tr.NewEntry(quorate.ReplicaSetID(i+1), 7); err != nil {
			t.Fatal(err)
		}
	}
	tr.cfg.Free = func(string) (int64, error) { free += 20; return free, nil } // each removal gives 20
	if err := tr.Sweep(t.Context()); err != nil {
		t.Fatal(err)
	}
	names := tr.names(t)
	if len(names) != 2 || !strings.Contains(names[0], "set-3-") || !strings.Contains(names[1], "set-4-") {
		t.Errorf("the trash holds %v, want the two youngest", names)
	}
	if got := testutil.ToFloat64(tr.removed.WithLabelValues("space")); got != 2 {
		t.Errorf("%v removals count as for space, want 2", got)
	}
}

func TestProtocol16OnlyWhatSealedSetsLeftIsDeletedForItsSize(t *testing.T) {
	clock, free := &clockAt{time.UnixMilli(1000)}, int64(1)
	tr := trashFor(t, Limits{Keep: time.Hour}, clock, &free)
	tr.cfg.Sealed = func() (map[quorate.ReplicaID]bool, int64) {
		return map[quorate.ReplicaID]bool{2: true, 3: true, 4: true, 5: true, 6: true}, 250
	}
	for i, bytes := range []int{1000, 1, 100, 1000, 100, 100} {
		clock.at = clock.at.Add(time.Second)
		entry, err := tr.NewEntry(7, quorate.ReplicaID(i+1))
		require.NoError(t, err)
		require.NoError(t, os.Mkdir(filepath.Join(entry, LogDir), 0o700))
		require.NoError(t, os.WriteFile(filepath.Join(entry, LogDir, "segment"), make([]byte, bytes), 0o600))
		if i+1 != 4 { // it was discarded from salvage, or differed. The file of replica 1 is damaged.
			require.NoError(t, tr.MarkReplaced(entry))
		}
	}
	require.NoError(t, tr.Sweep(t.Context()))
	require.Equal(t, []string{"2000-set-7-1", "5000-set-7-4", "6000-set-7-5", "7000-set-7-6"}, tr.names(t))
}

func TestProtocol16TheTrashDeletesNothingThatItDoesNotKnow(t *testing.T) {
	clock, free := &clockAt{time.UnixMilli(1 << 40)}, int64(0)
	tr := trashFor(t, Limits{Keep: time.Second, MinFreeBytes: 1}, clock, &free)
	strange := []string{"notes", "12-set-1", "x-set-1-2", "-5-set-1-2", "007-set-1-2", "5-set-1-2.0", "5-set-1-2x"}
	for _, name := range strange {
		if err := os.Mkdir(filepath.Join(tr.cfg.Dir, name), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.WriteFile(filepath.Join(tr.cfg.Dir, "5-set-1-2"), nil, 0o600); err != nil { // a file
		t.Fatal(err)
	}
	if err := tr.Sweep(t.Context()); err != nil {
		t.Fatal(err)
	}
	want := append(slices.Clone(strange), "5-set-1-2")
	slices.Sort(want)
	if got := tr.names(t); !slices.Equal(got, want) {
		t.Errorf("left are %v, want %v", got, want)
	}
}

func TestEntriesOfOneMomentGetNamesOfTheirOwn(t *testing.T) {
	clock, free := &clockAt{time.UnixMilli(42)}, int64(1)
	tr := trashFor(t, Limits{Keep: time.Hour}, clock, &free)
	for range 3 {
		if _, err := tr.NewEntry(1, 2); err != nil {
			t.Fatal(err)
		}
	}
	if got := fmt.Sprint(tr.names(t)); got != "[42-set-1-2 42-set-1-2.1 42-set-1-2.2]" {
		t.Errorf("the entries are %s", got)
	}
	clock.at = clock.at.Add(time.Hour)
	if err := tr.Sweep(t.Context()); err != nil || len(tr.names(t)) != 0 {
		t.Errorf("left are %v, %v; want none", tr.names(t), err)
	}
}

func TestATrashOnADiskThatCannotTellItsSpaceSaysSo(t *testing.T) {
	clock, free := &clockAt{time.UnixMilli(42)}, int64(1)
	tr := trashFor(t, Limits{Keep: time.Hour}, clock, &free)
	if _, err := tr.NewEntry(1, 2); err != nil {
		t.Fatal(err)
	}
	tr.cfg.Free = func(string) (int64, error) { return 0, syscall.EIO }
	if err := tr.Sweep(t.Context()); !errors.Is(err, syscall.EIO) {
		t.Errorf("got %v", err)
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if err := tr.Sweep(ended); err != nil {
		t.Errorf("after its end: %v", err)
	}
}

func FuzzTrashName(f *testing.F) {
	for _, name := range []string{"42-set-1-2", "42-set-1-2.3", "-1-set-1-2", "42-set-01-2", "42-set-1-2.0", "9223372036854775808-set-1-2"} {
		f.Add(name)
	}
	f.Fuzz(func(t *testing.T, name string) {
		e, ok := parseTrashName(name)
		ms := e.made.UnixMilli()
		if !ok {
			return
		}
		if ms < 0 || strings.ContainsAny(name, `/\ `) || !strings.HasPrefix(name, fmt.Sprintf("%d-set-", ms)) {
			t.Errorf("%q was taken for an entry of %d", name, ms)
		}
	})
}
