package links

import (
	"sync/atomic"
	"time"
)

// maxLateness is how late a timer may be served before the process counts as stalled.
const maxLateness = 200 * time.Millisecond

// stalls remembers when this process was last paused or starved of CPU time. Its probes time out then, whatever
// the links do. Verdicts would only add to the trouble, by ending requests and causing elections.
type stalls struct{ last atomic.Pointer[time.Time] }

// note compares when a timer was due with when it was served.
func (s *stalls) note(due, served time.Time) {
	if served.Sub(due) > maxLateness {
		s.last.Store(&served)
	}
}

// since reports whether the process has stalled after a time.
func (s *stalls) since(t time.Time) bool {
	last := s.last.Load()
	return last != nil && last.After(t)
}
