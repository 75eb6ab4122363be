package logstore

import (
	"bytes"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/hashicorp/raft"
	"github.com/stretchr/testify/require"
)

// A log takes little disk until it has much to hold, and loses nothing as its
// files grow, also when it is opened again in between.
func TestALogsFirstSegmentGrowsWithIt(t *testing.T) {
	const size = 1 << 20
	dir := t.TempDir()
	options := Options{Dir: dir, SegmentBytes: size, Logger: slog.New(slog.DiscardHandler)}
	log, err := openWAL(options)
	require.NoError(t, err)
	segments := func() (sizes []int64) {
		names, err := filepath.Glob(filepath.Join(dir, "*.wal"))
		require.NoError(t, err)
		slices.Sort(names)
		for _, name := range names {
			info, err := os.Stat(name)
			require.NoError(t, err)
			sizes = append(sizes, info.Size())
		}
		return sizes
	}
	next := uint64(2) // a set's log begins behind its genesis
	entry := func(index uint64) []byte { return bytes.Repeat([]byte{byte(index)}, 60_000) }
	fill := func(n int) {
		for range n {
			require.NoError(t, log.StoreLog(&raft.Log{Index: next, Term: 2, Data: entry(next)}))
			next++
		}
	}
	fill(1)
	require.Equal(t, []int64{growBytes}, segments())
	fill(4)
	require.Equal(t, []int64{2 * growBytes}, segments())

	// Opened again after a kill, it goes on from where it was.
	require.NoError(t, log.Close())
	log, err = openWAL(options)
	require.NoError(t, err)
	require.Equal(t, []int64{2 * growBytes}, segments())
	fill(5)
	require.Equal(t, []int64{3 * growBytes}, segments())
	fill(10)
	require.Len(t, segments(), 2)

	for index := uint64(2); index < next; index++ {
		var got raft.Log
		require.NoError(t, log.GetLog(index, &got))
		require.Equal(t, entry(index), got.Data, "entry %d", index)
	}
	require.NoError(t, log.Close())
}

func TestAGrownSegmentHoldsWhatIsWrittenToIt(t *testing.T) {
	for end, want := range map[int64]int64{0: growBytes, growBytes: growBytes, growBytes + 1: 2 * growBytes, 5 << 20: 5 << 20, 9 << 20: 8 << 20} {
		require.Equal(t, want, grownSize(end, 8<<20), "a log that ends at %d", end)
	}
}

// A full disk has no space for another file, but the segment has its own.
func TestASegmentIsWrittenOverItselfWithoutMoreSpace(t *testing.T) {
	path := filepath.Join(t.TempDir(), "1.wal")
	const size = 4096
	kept, torn := []byte("what was durable"), bytes.Repeat([]byte("torn"), size/4)
	if err := os.WriteFile(path, slices.Concat(kept, torn), 0o600); err != nil {
		t.Fatal(err)
	}
	fill := func(w io.Writer) error {
		if _, err := w.Write(kept); err != nil {
			return err
		}
		return zero(w, size/2-int64(len(kept)))
	}
	if err := refillSegment(path, size/2, fill); err != nil {
		t.Fatal(err)
	}
	want := slices.Concat(kept, make([]byte, len(torn)))
	if got, err := os.ReadFile(path); err != nil || !bytes.Equal(got, want) {
		t.Errorf("the segment holds %d bytes, %q…, %v; want what was kept and zeros up to %d", len(got), got[:min(len(got), 40)], err, len(want))
	}
}
