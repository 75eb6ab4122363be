package leaseclock

import (
	"time"

	"golang.org/x/sys/unix"
)

// suspended returns how far CLOCK_BOOTTIME is ahead of CLOCK_MONOTONIC: only the
// former goes on while the machine is suspended. The two cannot be read at once,
// so they are read again when the process had to wait in between.
func suspended() time.Duration {
	for {
		before, monotonic := read(unix.CLOCK_MONOTONIC)
		boot, boottime := read(unix.CLOCK_BOOTTIME)
		after, _ := read(unix.CLOCK_MONOTONIC)
		if !monotonic || !boottime {
			return 0
		}
		if after-before < noise/2 {
			return boot - before
		}
	}
}

func read(clock int32) (reading time.Duration, ok bool) {
	var t unix.Timespec
	err := unix.ClockGettime(clock, &t)
	return time.Duration(t.Nano()), err == nil
}
