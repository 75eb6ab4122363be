package vitals

import (
	"fmt"
	"os"
	"runtime/metrics"
	"syscall"
	"time"
)

// Load is what a node does at the moment.
type Load struct {
	// WritesPerSecond is the number of samples that the node takes from clients.
	WritesPerSecond float64
	// CPU is which part of the time of its processors the process uses, from 0 to 1.
	CPU float64
	// Memory is the resident memory of the process in bytes.
	Memory uint64
}

// loadSpan is the time over which a Load is measured. Writes come in bursts, so a shorter one
// would make the numbers jump.
const loadSpan = 10 * time.Second

// loadMeter measures the load since its last mark.
type loadMeter struct {
	processors int
	at         time.Time
	written    int64
	cpu        time.Duration
	// last is the load of the last whole span. It is nil before the first one is over.
	last *Load
}

// Load returns the load of the last ten seconds.
func (r *Recorder) Load() Load {
	now, written, cpu := r.now(), r.total.Load(), processorTime()
	r.mu.Lock()
	defer r.mu.Unlock()
	m := &r.load
	passed := now.Sub(m.at)
	if m.last != nil && passed > 0 && passed < loadSpan {
		return *m.last
	}
	load := Load{Memory: residentMemory("/proc/self/statm")}
	if passed > 0 {
		load.WritesPerSecond = float64(written-m.written) / passed.Seconds()
		load.CPU = min(1, float64(cpu-m.cpu)/float64(passed)/float64(m.processors))
	}
	if passed < 0 || passed >= loadSpan { // below 0, the clock was set back
		m.at, m.written, m.cpu, m.last = now, written, cpu, &load
	}
	return load
}

// processorTime returns the processor time that the process has used.
func processorTime() time.Duration {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		return 0 // never with these arguments
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// residentMemory returns the resident memory of the process in bytes, from Linux's statm file. On a
// system without one, such as macOS, it returns what Go's runtime has mapped and not released.
func residentMemory(statm string) uint64 {
	text, _ := os.ReadFile(statm) // if it is empty, the scan fails
	var size, pages uint64
	if _, err := fmt.Sscan(string(text), &size, &pages); err == nil {
		return pages * uint64(os.Getpagesize())
	}
	classes := []metrics.Sample{{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/released:bytes"}}
	metrics.Read(classes)
	return classes[0].Value.Uint64() - classes[1].Value.Uint64()
}
