package durable

import (
	"cmp"
	"errors"
	"os"
	"syscall"
	"testing"
)

// fsync is f.Sync, which on macOS also flushes the drive's cache (F_FULLFSYNC). That takes
// milliseconds, and a test of replication does it tens of thousands of times. No test cuts the power,
// and macOS has no /dev/shm for their files. So a binary of go test leaves the drive's cache alone.
func fsync(f OSFile) error {
	if !testing.Testing() {
		return f.Sync()
	}
	raw, err := f.SyscallConn()
	if err != nil {
		return err
	}
	var failed error = syscall.EINTR
	err = raw.Control(func(fd uintptr) {
		for errors.Is(failed, syscall.EINTR) {
			failed = syscall.Fsync(int(fd))
		}
	})
	if err = cmp.Or(err, failed); err != nil {
		return &os.PathError{Op: "sync", Path: f.Name(), Err: err}
	}
	return nil
}
