package raftset

import (
	"sync"
	"sync/atomic"
	"time"
)

// watchdogBeats is into how many parts a watchdog divides its time.
const watchdogBeats = 10

// slowBeats is after how many beats a write is slow. A busy disk must stay below that, or it
// keeps another node from giving up a hung one.
const slowBeats = watchdogBeats / 2

// watchdog reports a write that neither succeeds nor fails.
//
// Time is counted in beats, each set off by the one before, so that a process
// that was paused (SIGSTOP, a suspended machine) is charged one beat for it and
// not the whole pause: its disk did nothing wrong.
//
// One watchdog serves one goroutine at a time.
type watchdog struct {
	every time.Duration
	// slow counts the writes that have taken slowBeats, and stalls those that are over their
	// time, of this and other watchdogs.
	slow, stalls *atomic.Int32
	// report is called each time that the limit has passed again.
	report func(stuck time.Duration)

	mu       sync.Mutex
	timer    *time.Timer
	watching bool
	beats    int
}

func newWatchdog(limit time.Duration, slow, stalls *atomic.Int32, report func(stuck time.Duration)) *watchdog {
	w := &watchdog{every: max(limit/watchdogBeats, 1), slow: slow, stalls: stalls, report: report}
	w.timer = time.AfterFunc(never, func() {
		if beats := w.beat(); beats > 0 && beats%watchdogBeats == 0 {
			w.report(time.Duration(beats) * w.every)
		}
	})
	w.timer.Stop()
	return w
}

// beat returns how many beats the write has taken, or 0 if it has ended.
func (w *watchdog) beat() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.watching {
		return 0
	}
	switch w.beats++; w.beats {
	case slowBeats:
		w.slow.Add(1)
	case watchdogBeats:
		w.stalls.Add(1)
	}
	w.timer.Reset(w.every)
	return w.beats
}

// start comes before a write.
func (w *watchdog) start() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.watching, w.beats = true, 0
	w.timer.Reset(w.every)
}

// stop comes after the write.
func (w *watchdog) stop() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.watching = false
	w.timer.Stop()
	if w.beats >= slowBeats {
		w.slow.Add(-1)
	}
	if w.beats >= watchdogBeats {
		w.stalls.Add(-1)
	}
}
