package durable

import (
	"cmp"
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// writeBack waits for what the disk is writing of a file before an offset, and has it begin
// with the bytes from there to another. An error that it returns is one that the file's fsync
// no longer reports.
func writeBack(f *os.File, from, to int64) error {
	err := unix.SyncFileRange(int(f.Fd()), max(from-writebackBytes, 0), writebackBytes, unix.SYNC_FILE_RANGE_WAIT_BEFORE)
	if err == nil {
		err = unix.SyncFileRange(int(f.Fd()), from, to-from, unix.SYNC_FILE_RANGE_WRITE)
	}
	// Some kernels and sandboxes lack the call.
	if err == nil || errors.Is(err, errors.ErrUnsupported) || errors.Is(err, unix.EINVAL) || errors.Is(err, unix.EPERM) {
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
