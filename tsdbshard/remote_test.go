package tsdbshard

import (
	"context"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/base/durable"
)

// farFile is a remote file that can be away.
type farFile struct {
	durable.File
	away *bool
}

func (f farFile) ReadAt(b []byte, offset int64) (int, error) {
	if err := f.Reachable(); err != nil {
		return 0, err
	}
	return f.File.ReadAt(b, offset)
}

func (f farFile) Reachable() error {
	if *f.away {
		return quorate.Errorf(quorate.Unavailable, "away")
	}
	return nil
}

func (farFile) Prefetch(context.Context, []durable.Range, int) error { return nil }
func (farFile) Cached() bool                                         { return false }
func (farFile) Forget()                                              {}

func TestProtocol39AFlushReadsNoBlockFromTheArchive(t *testing.T) {
	r, far, away := newRig(t, t.TempDir(), openRange(0, 100)), t.TempDir(), false
	r.write(&batchOf(1, 1).float(metricA(), 1, 1).Batch)
	r.flush()
	name := r.shard.Files()[0].Name
	require.NoError(t, r.shard.Close())
	require.NoError(t, os.Rename(filepath.Join(r.dir, name), filepath.Join(far, name)))
	remote, err := durable.Disk{}.Open(filepath.Join(far, name))
	require.NoError(t, err)
	defer remote.Close()
	r.shard, err = New(Config{Dir: r.dir, Set: testSet, Remote: func(FileInfo) durable.RemoteFile { return farFile{remote, &away} }})
	require.NoError(t, err)
	require.NoError(t, r.shard.Open(t.Context(), r.payload, r.manifest))

	away = true
	r.shard.RequestCompaction()
	r.write(&batchOf(1, 1).float(metricA(), 2, 2).float(metricA(), 3, 3).Batch)
	r.flush()
	require.Len(t, r.shard.Files(), 2)

	// The request stands until the block has arrived.
	require.NoError(t, os.Rename(filepath.Join(far, name), filepath.Join(r.dir, name)))
	r.write(&batchOf(1, 1).float(metricA(), 4, 4).Batch)
	r.flush()
	require.Len(t, r.shard.Files(), 1)
	require.Len(t, r.samplesOfA(), 4)
}
