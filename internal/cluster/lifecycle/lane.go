package lifecycle

import "sync"

// lane runs tasks in goroutines, a bounded number in parallel.
type lane struct {
	slots chan struct{}
	wait  sync.WaitGroup
}

func newLane(width int) *lane { return &lane{slots: make(chan struct{}, width)} }

// try starts work if the lane has room, and reports whether it did. It calls ended when
// there is room again.
func (l *lane) try(work, ended func()) bool {
	select {
	case l.slots <- struct{}{}:
	default:
		return false
	}
	l.wait.Go(func() {
		work()
		<-l.slots
		ended()
	})
	return true
}
