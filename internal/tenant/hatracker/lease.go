package hatracker

import (
	"sync/atomic"
	"time"
)

// trustLease is how long a look at the map lease is valid. The metadata leader allows for
// it: see turnStart in metasvc/controller.
const trustLease = 50 * time.Millisecond

// lease remembers that the map lease held a moment ago. To look is too slow for each
// request, because it takes three system calls: 0.1 µs instead of 1 to 10.
type lease struct {
	current func() bool
	held    atomic.Pointer[time.Time]
}

func (l *lease) holds(now time.Time) bool {
	// The monotonic clock may stand still while the machine sleeps, and the wall clock may
	// be set.
	if last := l.held.Load(); last != nil && now.Sub(*last) < trustLease && now.Round(0).Sub(last.Round(0)).Abs() < trustLease {
		return true
	}
	if !l.current() {
		return false
	}
	checked := now // so that now stays on the stack
	l.held.Store(&checked)
	return true
}
