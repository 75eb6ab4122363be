package durable

import (
	"cmp"
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// writeBack has the disk begin with the piece of a file that ends at an offset, and waits for the
// piece before. An error that it returns is one that the file's fsync no longer reports.
func writeBack(f *os.File, end int64) error {
	// Some kernels and sandboxes lack the call. This form of it leaves errors of the disk to the fsync.
	begun := unix.SyncFileRange(int(f.Fd()), end-pieceBytes, pieceBytes, unix.SYNC_FILE_RANGE_WRITE) == nil
	if !begun || end == pieceBytes {
		return nil
	}
	err := unix.SyncFileRange(int(f.Fd()), end-2*pieceBytes, pieceBytes, unix.SYNC_FILE_RANGE_WAIT_BEFORE)
	if err == nil || errors.Is(err, unix.ENOSYS) { // a sandbox may lack only this form
		return nil
	}
	return &os.PathError{Op: "write back", Path: f.Name(), Err: err}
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
