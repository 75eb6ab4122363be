package sysmon

import (
	"fmt"
	"os"
	"strings"
	"syscall"
	"time"
	_ "unsafe" // for go:linkname
)

const (
	// relaxedSlack is well below the 10 ms for which the monitor sleeps in a busy process.
	relaxedSlack = 4 * time.Millisecond
	// usualSlack is the kernel's default.
	usualSlack = 50 * time.Microsecond
	// spareSignals is far more than a starting process has threads.
	spareSignals = 512
)

// Relax lets all threads oversleep, and those that they create. It stops the world until each
// thread has taken a signal, so call it before any can hang on a disk. With cgo it does nothing.
func Relax() {
	if !canQueueSignals() {
		return
	}
	_, _, _ = syscall.AllThreadsSyscall(syscall.SYS_PRCTL, syscall.PR_SET_TIMERSLACK, uintptr(relaxedSlack), 0) // a failure only costs CPU time
}

// canQueueSignals reports whether the user is well below its limit of pending signals (ulimit -i).
// The kernel rejects signals beyond it, and AllThreadsSyscall would wait for them for ever.
func canQueueSignals() bool {
	status, _ := os.ReadFile("/proc/self/status") // without it, the scan fails
	_, field, _ := strings.Cut(string(status), "\nSigQ:")
	var pending, limit uint64
	_, err := fmt.Sscanf(field, "%d/%d", &pending, &limit)
	return err == nil && pending+spareSignals <= limit
}

// Exempt undoes Relax for the current thread. The scheduler sleeps briefly when it steals work, so
// a relaxed thread can leave a core idle. The monitor creates such threads at any time. Therefore
// each request, fsync and worker of a query calls Exempt, which is one short system call.
func Exempt() {
	_, _, _ = syscall.RawSyscall(syscall.SYS_PRCTL, syscall.PR_SET_TIMERSLACK, uintptr(usualSlack), 0) // if it fails, so did Relax
}

// Blocking makes a system call on a descriptor that is known to block, such as fsync. Other
// goroutines get the caller's processor at once, and not when the monitor notices.
//
// The collector scans its frame during the call. So it needs a frame of its own, without
// pointers, also in a profile-guided build.
//
//go:noinline
//go:nosplit
//go:norace
func Blocking(trap, fd uintptr) error {
	entersyscallblock()
	_, _, errno := syscall.RawSyscall6(trap, fd, 0, 0, 0, 0, 0)
	exitsyscall()
	if errno != 0 {
		return errno
	}
	return nil
}

// The runtime keeps both functions for such use (go.dev/issue/67401).

//go:linkname entersyscallblock runtime.entersyscallblock
func entersyscallblock()

//go:linkname exitsyscall runtime.exitsyscall
func exitsyscall()
