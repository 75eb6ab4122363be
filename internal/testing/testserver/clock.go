package testserver

import (
	"sync/atomic"
	"time"
)

// Clock is a wall clock that runs, and that tests set ahead. The zero value shows
// the system's time.
type Clock struct{ ahead atomic.Int64 }

// Now returns the time.
func (c *Clock) Now() time.Time { return time.Now().Add(time.Duration(c.ahead.Load())) }

// Move sets the clock ahead.
func (c *Clock) Move(by time.Duration) { c.ahead.Add(int64(by)) }

// MoveToNoon sets the clock ahead to noon, UTC, so that no daily bucket ends during a test.
func (c *Clock) MoveToNoon() {
	const day = 24 * time.Hour
	now := c.Now()
	c.Move(now.Round(day).Add(day / 2).Sub(now))
}
