package logstore

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"testing"

	"github.com/hashicorp/raft"
	walfs "github.com/hashicorp/raft-wal/fs"
	"github.com/hashicorp/raft-wal/types"
)

const pageBytes = 4096

// cachedFS is raft-wal's file system over a page cache that loses what a real
// one loses. A write is in the cache at once and on the disk after an fsync. When
// an fsync fails, the pages it was for stay in the cache and are marked clean:
// they read as written, and no later fsync writes them unless they are written to
// again. powerCut shows the disk.
type cachedFS struct {
	types.VFS
	t *testing.T

	mu     sync.Mutex
	next   fate
	inodes []*inode
}

// fate is what happens to an fsync.
type fate int

const (
	succeeds     fate = iota
	fails             // and leaves the pages clean
	isNotReached      // since the process is killed before it
)

// inode is one file, whatever its name is now.
type inode struct {
	// held is kept open, so that the file system does not give a new file the
	// number of this one.
	held  *os.File
	dirty map[int64]struct{}
	// onDisk has the pages whose contents in the cache are not on the disk.
	onDisk map[int64][]byte
	// size is the file's length on the disk.
	size int64
}

func newCachedFS(t *testing.T) *cachedFS {
	c := &cachedFS{VFS: walfs.New(), t: t}
	t.Cleanup(func() {
		for _, n := range c.inodes {
			_ = n.held.Close()
		}
	})
	return c
}

func (c *cachedFS) open(o Options) (Store, error) { return openWALOn(c, o) }

// nextSync decides what becomes of the next fsync.
func (c *cachedFS) nextSync(f fate) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.next = f
}

func (c *cachedFS) OpenWriter(dir, name string) (types.WritableFile, error) {
	f, err := c.VFS.OpenWriter(dir, name)
	return c.cached(dir, name, f, err)
}

func (c *cachedFS) cached(dir, name string, f types.WritableFile, err error) (types.WritableFile, error) {
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	held, err := os.Open(filepath.Join(dir, name))
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	n := c.find(held)
	if n == nil {
		n = &inode{held: held, dirty: make(map[int64]struct{}), onDisk: make(map[int64][]byte)}
		c.inodes = append(c.inodes, n)
		if n.size, err = length(held); err != nil {
			return nil, err
		}
	} else if err := held.Close(); err != nil {
		return nil, err
	}
	return &cachedFile{WritableFile: f, fs: c, inode: n}, nil
}

func length(f *os.File) (int64, error) {
	info, err := f.Stat()
	if err != nil {
		return 0, err
	}
	return info.Size(), nil
}

// find returns the inode of an open file, or nil if nothing was written to it
// through this file system.
func (c *cachedFS) find(f *os.File) *inode {
	c.t.Helper()
	want, err := f.Stat()
	if err != nil {
		c.t.Fatal(err)
	}
	for _, n := range c.inodes {
		if got, err := n.held.Stat(); err != nil {
			c.t.Fatal(err)
		} else if os.SameFile(got, want) {
			return n
		}
	}
	return nil
}

type cachedFile struct {
	types.WritableFile
	fs    *cachedFS
	inode *inode
}

func (f *cachedFile) WriteAt(p []byte, at int64) (int, error) {
	f.fs.mu.Lock()
	defer f.fs.mu.Unlock()
	for page := at / pageBytes; page*pageBytes < at+int64(len(p)); page++ {
		f.inode.dirty[page] = struct{}{}
		if _, ok := f.inode.onDisk[page]; ok {
			continue
		}
		old := make([]byte, pageBytes)
		if _, err := f.ReadAt(old, page*pageBytes); err != nil && !errors.Is(err, io.EOF) {
			return 0, err
		}
		f.inode.onDisk[page] = old
	}
	return f.WritableFile.WriteAt(p, at)
}

func (f *cachedFile) Sync() error {
	f.fs.mu.Lock()
	defer f.fs.mu.Unlock()
	switch f.fs.next {
	case fails:
		clear(f.inode.dirty)
		fallthrough
	case isNotReached:
		f.fs.next = succeeds
		return &fs.PathError{Op: "fsync", Path: f.inode.held.Name(), Err: syscall.EIO}
	case succeeds:
	}
	if err := f.WritableFile.Sync(); err != nil {
		return err
	}
	for page := range f.inode.dirty {
		delete(f.inode.onDisk, page)
	}
	clear(f.inode.dirty)
	var err error
	f.inode.size, err = length(f.inode.held)
	return err
}

// powerCut returns a copy of a replica's files as the disk has them.
func (c *cachedFS) powerCut(t *testing.T, from *Files) *Files {
	t.Helper()
	to := *from
	to.Dir = t.TempDir()
	if err := os.CopyFS(to.Dir, os.DirFS(from.Dir)); err != nil {
		t.Fatal(err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	copies, err := filepath.Glob(filepath.Join(to.Dir, LogDir, "*.wal"))
	if err != nil {
		t.Fatal(err)
	}
	for _, copied := range copies {
		f, err := os.Open(filepath.Join(from.Dir, LogDir, filepath.Base(copied)))
		if err != nil {
			t.Fatal(err)
		}
		n := c.find(f)
		if err := f.Close(); err != nil {
			t.Fatal(err)
		}
		if n != nil {
			n.restore(t, copied)
		}
	}
	return &to
}

func (n *inode) restore(t *testing.T, path string) {
	t.Helper()
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	for page, data := range n.onDisk {
		if _, err := f.WriteAt(data, page*pageBytes); err != nil {
			t.Fatal(err)
		}
	}
	if err := errors.Join(f.Truncate(n.size), f.Close()); err != nil {
		t.Fatal(err)
	}
}

// After an fsync that failed, or was not reached, the log reads as if it had
// succeeded. Whatever a log shows when it is opened again, and takes after it,
// survives a power cut.
func TestALogShowsNothingThatIsNotOnTheDisk(t *testing.T) {
	batches := map[string][]*raft.Log{
		"a batch":                        {entry(2, 1, 9_000)},
		"the batch that seals a segment": {entry(2, 1, segmentBytes)},
		"a batch of many":                entries(2, 15, 1),
	}
	fates := map[string]fate{"whose fsync fails": fails, "whose fsync is not reached": isNotReached}
	for what, batch := range batches {
		for how, next := range fates {
			t.Run(what+" "+how, func(t *testing.T) { testLostFsync(t, batch, next) })
		}
	}
}

func testLostFsync(t *testing.T, batch []*raft.Log, next fate) {
	t.Helper()
	cache, f := newCachedFS(t), newFiles(t)
	s := openWhole(t, cache.open, f)
	first := entry(1, 1, 9_000)
	must(t, s.StoreLog(first))
	cache.nextSync(next)
	if s.StoreLogs(batch) == nil {
		t.Fatal("an append succeeds whose fsync failed")
	}
	s = s.reopen(t)
	last, err := s.LastIndex()
	must(t, err)
	want := []*raft.Log{first}
	for _, l := range batch {
		if l.Index <= last {
			want = append(want, l)
		}
	}
	wantEntries(t, s, want...)
	for _, l := range entries(last+1, last+3, 2) {
		must(t, s.StoreLog(l))
		want = append(want, l)
	}
	wantEntries(t, openWhole(t, WAL(), cache.powerCut(t, f)), want...)
}
