package leaseclock

import (
	"testing"
	"time"
)

func TestTheClockThatHasGoneFurthestCounts(t *testing.T) {
	begin := Now()
	after := func(monotonic, wall, suspended time.Duration) Moment {
		return Moment{Time: begin.Time.Add(monotonic), Wall: begin.Wall.Add(wall), Suspended: begin.Suspended + suspended}
	}
	for _, tc := range []struct {
		name string
		now  Moment
		want time.Duration
	}{
		{"awake", after(time.Second, time.Second, 0), time.Second},
		{"readings that differ a little", after(time.Second, time.Second, noise), time.Second},
		{"suspended", after(time.Second, time.Hour, time.Hour-time.Second), time.Hour},
		{"suspended, and the wall clock was set back", after(time.Second, -time.Hour, time.Minute), time.Minute + time.Second},
		{"suspended on a system that does not tell", after(time.Second, time.Minute, 0), time.Minute},
		{"awake, and the wall clock was set back", after(time.Second, -time.Hour, 0), time.Second},
	} {
		if got := tc.now.Sub(begin); got != tc.want {
			t.Errorf("%s: %v have passed, want %v", tc.name, got, tc.want)
		}
	}
}

func BenchmarkNow(b *testing.B) {
	for b.Loop() {
		Now()
	}
}
