package testserver

import (
	"sync"
	"sync/atomic"
	"time"
)

// Clock is a wall clock that runs, and that tests can move. It starts when it is first read: at
// noon, UTC, of a fixed day. So no test depends on the hour, and no bucket ends by itself.
//
// That day is long past, so a node rejects a sample that has the system's time by mistake.
// Prometheus' own code still reads the system's clock: in rules, and for a query without a time.
type Clock struct {
	start   sync.Once
	offset  atomic.Int64 // from the system's clock
	stopped atomic.Pointer[time.Time]
}

// Now returns the time.
func (c *Clock) Now() time.Time {
	c.start.Do(func() { c.Move(time.Until(time.Date(2025, time.June, 11, 12, 0, 0, 0, time.UTC))) })
	if at := c.stopped.Load(); at != nil {
		return *at
	}
	return time.Now().Add(time.Duration(c.offset.Load()))
}

// Stop lets the clock stand still until resume is called. It then jumps to where it would have been.
func (c *Clock) Stop() (resume func()) {
	c.stopped.Store(new(c.Now()))
	return func() { c.stopped.Store(nil) }
}

// Move sets the clock ahead.
func (c *Clock) Move(by time.Duration) { c.offset.Add(int64(by)) }

var shared Clock

// Now reads a Clock that all tests share, and that nobody can move.
func Now() time.Time { return shared.Now() }
