package tsdbshard

import (
	"context"
	"math"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/base/durable"
	"github.com/quorate/quorate/internal/testing/faultfs"
	"github.com/quorate/quorate/internal/wire"
	"github.com/quorate/quorate/tsdbshard/block"
)

// watchedFS shows a function all bytes that are read.
type watchedFS struct {
	durable.FS

	read func(path string, b []byte)
}

type watchedFile struct {
	durable.File

	fs   *watchedFS
	path string
}

func (w *watchedFS) Open(path string) (durable.File, error) {
	f, err := w.FS.Open(path)
	return watchedFile{f, w, path}, err
}

func (f watchedFile) ReadAt(b []byte, at int64) (int, error) {
	n, err := f.File.ReadAt(b, at)
	f.fs.read(f.path, b[:n])
	return n, err
}

// scatteredRig has a sealed set in two blocks. Its labels ascend across pages that do not fit the cache.
func scatteredRig(t *testing.T) (*rig, *watchedFS) {
	t.Helper()
	disk := &watchedFS{FS: faultfs.New(), read: func(string, []byte) {}}
	r := newRigOn(t, durable.Disk{FS: disk}, crashDir, openRange(0, 1000))
	r.shard.cfg.Cache, r.shard.cfg.runBytes = block.NewCache(64<<10), 64<<10
	for _, times := range [][2]int{{0, 100}, {100, 120}} {
		b := batchOf(1, 1)
		for i := range 10 * dayMetrics {
			lset := dayLabels(i/dayMetrics, i%dayMetrics)
			for at := times[0]; at < times[1]; at++ {
				b.float(lset, int64(at), math.Sin(float64(i*at)))
			}
		}
		r.write(&b.Batch)
		r.flush()
	}
	r.seal(wire.Seal{})
	return r, disk
}

func requireOnlyBlocks(t *testing.T, r *rig) {
	t.Helper()
	entries, err := r.disk.ReadDir(r.dir)
	require.NoError(t, err)
	require.Len(t, entries, 2)
}

func TestAWalkReadsEachPageOnceIfTheDiskHasRoom(t *testing.T) {
	r, disk := scatteredRig(t)
	_, size := r.shard.FileSize()
	walk := func(runs int) (sum string, read int64) {
		r.shard.cfg.HasRoom = func(int64) bool { runs--; return runs >= 0 }
		disk.read = func(path string, b []byte) {
			if strings.HasSuffix(path, deltaSuffix) {
				read += int64(len(b))
			}
		}
		sum = r.checksum(nil)
		requireOnlyBlocks(t, r)
		return sum, read
	}
	want, scattered := walk(0)
	require.Greater(t, scattered, 15*size)
	sum, read := walk(3)
	require.Equal(t, want, sum)
	require.Less(t, read, scattered)
	sum, read = walk(math.MaxInt)
	require.Equal(t, want, sum)
	require.LessOrEqual(t, read, size)
}

func TestADamagedTemporaryFileFailsTheSealButNotTheReplica(t *testing.T) {
	r, disk := scatteredRig(t)
	src := r.sources(nil)
	defer src.View.Close()
	for _, at := range []int{0, 7, 8, spillHeadBytes, 30} {
		disk.read = func(path string, b []byte) {
			if strings.Contains(path, "reordered") {
				b[at] ^= 1
			}
		}
		_, _, err := Seal(t.Context(), src, r.shard.cfg, r.index)
		require.ErrorIs(t, err, errSpill)
		require.NotErrorIs(t, err, ErrDamaged)
		requireOnlyBlocks(t, r)
	}
	ctx, cancel := context.WithCancel(t.Context())
	disk.read = func(string, []byte) { cancel() }
	_, err := Checksum(ctx, src)
	require.ErrorIs(t, err, context.Canceled)
	requireOnlyBlocks(t, r)
}
