package space

import (
	"math"
	"syscall"

	"github.com/quorate/quorate/internal/base/statfs"
)

// fileSystem is the space of a file system in bytes. Blocks that the file system reserves are neither
// used nor free. df counts in the same way, and operators compare with it.
type fileSystem struct{ used, free uint64 }

func fileSystemOf(st *syscall.Statfs_t) fileSystem {
	block := statfs.BlockSize(st)
	return fileSystem{used: (st.Blocks - st.Bfree) * block, free: st.Bavail * block}
}

func measureFileSystem(dir string) (fileSystem, error) {
	var st syscall.Statfs_t
	if err := syscall.Statfs(dir, &st); err != nil {
		return fileSystem{}, err
	}
	return fileSystemOf(&st), nil
}

func (f fileSystem) size() uint64 { return f.used + f.free }

// partUsed is NaN for a file system without a size.
func (f fileSystem) partUsed() float64 { return float64(f.used) / float64(f.size()) }

// Free returns the bytes that this process can still write to a file system.
func Free(dir string) (int64, error) {
	f, err := measureFileSystem(dir)
	return int64(f.free), err
}

// Size returns the used and the free bytes of a directory's file system together, or 0 if the
// operating system does not tell.
func Size(dir string) uint64 {
	f, err := measureFileSystem(dir)
	if err != nil {
		return 0
	}
	return f.size()
}

// Used returns which part of a directory's file system is in use, or NaN if the operating
// system does not tell.
func Used(dir string) float64 {
	f, err := measureFileSystem(dir)
	if err != nil {
		return math.NaN()
	}
	return f.partUsed()
}
