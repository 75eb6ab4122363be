package space

import (
	"syscall"
	"testing"
)

func TestBlocksAreNotCountedInTheSizeOfATransfer(t *testing.T) {
	got := fileSystemOf(&syscall.Statfs_t{Bsize: 1 << 20, Frsize: 4096, Blocks: 1000, Bfree: 300, Bavail: 300})
	if want := (fileSystem{used: 700 * 4096, free: 300 * 4096}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
