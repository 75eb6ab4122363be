package space

import (
	"math"
	"path/filepath"
	"syscall"
	"testing"
)

func TestReservedBlocksAreNotInUse(t *testing.T) {
	d := fileSystemOf(&syscall.Statfs_t{Bsize: 4096, Blocks: 1000, Bfree: 900, Bavail: 300})
	if d.partUsed() != 0.25 || d.size() != 400*4096 || d.free != 300*4096 {
		t.Errorf("%v of %+v is in use, and df says 25%%", d.partUsed(), d)
	}
}

func TestADiskThatCannotBeMeasuredIsUnknown(t *testing.T) {
	missing := filepath.Join(t.TempDir(), "missing")
	if size, used := Size(missing), Used(missing); size != 0 || !math.IsNaN(used) {
		t.Errorf("%v of %d bytes are in use", used, size)
	}
}

func TestTheFileSystemTellsItsFreeSpace(t *testing.T) {
	free, err := Free(t.TempDir())
	if err != nil || free <= 0 {
		t.Errorf("got %d, %v", free, err)
	}
}
