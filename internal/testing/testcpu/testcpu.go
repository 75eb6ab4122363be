// Package testcpu measures benchmarks by CPU time, which other processes on the machine hardly change.
package testcpu

import (
	"runtime"
	"syscall"
	"testing"
	"time"
)

// Loop is the loop of a benchmark. It reports the allocations of do, and the CPU time of the whole
// process. That includes the garbage collector.
func Loop(b *testing.B, do func()) {
	b.Helper()
	b.ReportAllocs()
	runtime.GC() // of what the benchmark has built
	before := used(b)
	for b.Loop() {
		do()
	}
	b.ReportMetric((used(b)-before).Seconds()*1000/float64(b.N), "cpu-ms/op")
}

func used(b *testing.B) time.Duration {
	b.Helper()
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		b.Fatal(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
