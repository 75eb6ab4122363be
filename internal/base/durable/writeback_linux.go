package durable

import (
	"os"

	"golang.org/x/sys/unix"
)

// startWriteback has the disk begin to write a range of a file, and does not wait for it.
// The file's fsync reports what fails.
func startWriteback(f *os.File, offset, length int64) {
	_ = unix.SyncFileRange(int(f.Fd()), offset, length, unix.SYNC_FILE_RANGE_WRITE)
}
