package durable

import (
	"context"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/base/waiting"
)

const largeBytes int64 = 3 * reclaimBytes

type reclaiming struct {
	*Reclaimer
	t    *testing.T
	dir  string
	full atomic.Bool
}

func withReclaimer(t *testing.T, test func(*testing.T, *reclaiming)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		dir, err := filepath.EvalSymlinks(t.TempDir())
		require.NoError(t, err)
		r := &reclaiming{t: t, dir: dir}
		r.Reclaimer = NewReclaimer(t.Context(), r.full.Load)
		defer r.Close()
		test(t, r)
	})
}

func (r *reclaiming) large(name string) string {
	path := filepath.Join(r.dir, name)
	require.NoError(r.t, os.WriteFile(path, nil, 0o600))
	require.NoError(r.t, os.Truncate(path, largeBytes))
	return path
}

// heldAfter lets time pass, and sums the sizes behind all descriptors of the test's files.
func (r *reclaiming) heldAfter(d time.Duration) (bytes int64) {
	require.NoError(r.t, waiting.For(r.t.Context(), d))
	synctest.Wait()
	descriptors, err := filepath.Glob("/proc/self/fd/*")
	require.NoError(r.t, err)
	for _, fd := range descriptors {
		if path, _ := os.Readlink(fd); strings.HasPrefix(path, r.dir) {
			info, err := os.Stat(fd)
			require.NoError(r.t, err)
			bytes += info.Size()
		}
	}
	return bytes
}

func TestARemovedFileLosesItsNameAtOnceAndItsSpaceInSteps(t *testing.T) {
	withReclaimer(t, func(t *testing.T, r *reclaiming) {
		path := r.large("a")
		require.NoError(t, r.Remove(path))
		require.ErrorIs(t, r.Remove(path), fs.ErrNotExist)
		r.large("a")
		require.Equal(t, largeBytes, r.heldAfter(0))
		require.Equal(t, largeBytes-reclaimBytes, r.heldAfter(reclaimGrace))
		require.Equal(t, largeBytes-2*reclaimBytes, r.heldAfter(reclaimPause))
		require.Zero(t, r.heldAfter(reclaimPause))
		data, err := os.ReadFile(path)
		require.NoError(t, err)
		require.Len(t, data, int(largeBytes), "the next file of that name")
	})
}

func TestARemovedFileStaysWholeForItsReader(t *testing.T) {
	withReclaimer(t, func(t *testing.T, r *reclaiming) {
		reader, err := os.Open(r.large("a"))
		require.NoError(t, err)
		require.NoError(t, r.Remove(reader.Name()))
		require.NoError(t, r.Remove(r.large("b")))
		require.Equal(t, 2*largeBytes, r.heldAfter(time.Minute), "two descriptors of a, and none of b")
		require.NoError(t, reader.Close())
		require.Equal(t, largeBytes-reclaimBytes, r.heldAfter(reclaimGrace))
	})
}

func TestARemovedFileStaysWholeUnderAnotherName(t *testing.T) {
	withReclaimer(t, func(t *testing.T, r *reclaiming) {
		path := r.large("a")
		for _, link := range []func(string, string) error{os.Link, os.Symlink} {
			require.NoError(t, link(path, path+"2"))
			require.NoError(t, r.Remove(path+"2"))
			require.Zero(t, r.heldAfter(time.Minute))
			info, err := os.Stat(path)
			require.NoError(t, err)
			require.Equal(t, largeBytes, info.Size())
		}
	})
}

func TestAFileThatLosesBothItsNamesIsFreed(t *testing.T) {
	withReclaimer(t, func(t *testing.T, r *reclaiming) {
		path := r.large("a")
		require.NoError(t, os.Link(path, path+"2"))
		require.NoError(t, r.Remove(path))
		require.NoError(t, r.Remove(path+"2"))
		require.Zero(t, r.heldAfter(time.Minute))
	})
}

func TestAFullDiskAndCloseFreeEverythingAtOnce(t *testing.T) {
	for _, hurry := range []func(*reclaiming){func(r *reclaiming) { r.full.Store(true) }, (*reclaiming).Close} {
		withReclaimer(t, func(t *testing.T, r *reclaiming) {
			for i := range reclaimFiles + 5 {
				require.NoError(t, r.Remove(r.large(strconv.Itoa(i))))
				synctest.Wait()
			}
			require.Equal(t, (reclaimFiles+1)*largeBytes, r.heldAfter(0), "the queue is bounded")
			hurry(r)
			require.Zero(t, r.heldAfter(reclaimGrace))
			require.NoError(t, r.Remove(r.large("a")))
			require.Zero(t, r.heldAfter(0))
		})
	}
}

func TestADirectoryIsRemovedNoFasterThanItIsFreed(t *testing.T) {
	withReclaimer(t, func(t *testing.T, r *reclaiming) {
		for i := range reclaimFiles/8 + 3 {
			r.large(strconv.Itoa(i))
		}
		brief, cancel := context.WithTimeout(t.Context(), reclaimGrace/2)
		defer cancel()
		require.ErrorIs(t, Disk{FS: r.Reclaimer}.RemoveAll(brief, r.dir), context.DeadlineExceeded)
		require.NoError(t, Disk{FS: r.Reclaimer}.RemoveAll(t.Context(), r.dir))
		require.NoDirExists(t, r.dir)
		require.Equal(t, r.heldAfter(0)-reclaimBytes, r.heldAfter(reclaimPause))
	})
}
