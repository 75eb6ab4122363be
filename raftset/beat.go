package raftset

import (
	"sync"
	"time"
)

// beatsPerTimeout is how many beats a heartbeat timeout has. A beat is short beside the
// pause between two heartbeats, which is up to a quarter of the timeout.
const beatsPerTimeout = 40

// beat is the rhythm in which a host sends heartbeats. The library has a timer
// for each group and member; were each heartbeat sent when its own is due, each
// would be a frame, two system calls and half a dozen wake-ups of its own, and
// its answer as well. At the beat all that are due leave together. It delays a
// heartbeat by a fortieth of the timeout at most, and does not beat while none is
// due. The heartbeats of a pulse leave as soon as they are all there.
type beat struct {
	every time.Duration
	begun time.Time

	mu    sync.Mutex
	due   []func()
	timer *time.Timer
	// awaited is how many heartbeats of the last pulse have not joined, and one more while
	// that pulse runs.
	awaited int
}

func newBeat(timeout time.Duration) *beat {
	b := &beat{every: timeout / beatsPerTimeout, begun: time.Now()}
	b.timer = time.AfterFunc(never, b.strike)
	b.timer.Stop()
	return b
}

// gather begins a pulse, which calls expect for its heartbeats, and then done.
func (b *beat) gather() (done func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.awaited = 1
	return b.arrive
}

func (b *beat) expect(heartbeats int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.awaited += heartbeats
}

// join has send called at the next beat, or earlier. It must not block: it holds up others.
func (b *beat) join(send func()) {
	b.mu.Lock()
	if len(b.due) == 0 {
		b.timer.Reset(b.every - time.Since(b.begun)%b.every)
	}
	b.due = append(b.due, send)
	b.mu.Unlock()
	b.arrive()
}

func (b *beat) arrive() {
	b.mu.Lock()
	b.awaited--
	last := b.awaited == 0
	b.mu.Unlock()
	if last {
		b.strike()
	}
}

func (b *beat) strike() {
	b.mu.Lock()
	due := b.due
	b.due = nil
	b.timer.Stop()
	b.mu.Unlock()
	for _, send := range due {
		send()
	}
}
