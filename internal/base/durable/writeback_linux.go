package durable

import (
	"cmp"
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// startWriteback has the disk begin to write a range of a file, and does not wait for it.
// The file's fsync reports what fails.
func startWriteback(f *os.File, offset, length int64) {
	_ = unix.SyncFileRange(int(f.Fd()), offset, length, unix.SYNC_FILE_RANGE_WRITE)
}

// SyncData is f.Sync, but leaves out what no read needs, such as the time of modification.
func SyncData(f OSFile) error {
	raw, err := f.SyscallConn()
	if err != nil {
		return err
	}
	var failed error = unix.EINTR
	err = raw.Control(func(fd uintptr) {
		for errors.Is(failed, unix.EINTR) {
			failed = unix.Fdatasync(int(fd))
		}
	})
	if err = cmp.Or(err, failed); err != nil {
		return &os.PathError{Op: "sync", Path: f.Name(), Err: err}
	}
	return nil
}
