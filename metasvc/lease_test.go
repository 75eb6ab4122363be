package metasvc

import (
	"testing"
	"time"

	"github.com/quorate/quorate/internal/base/leaseclock"
)

// A machine that sleeps does not renew its lease, and its monotonic clock may
// stand still.
func TestProtocol7TheMapLeaseEndsWhileTheMachineSleeps(t *testing.T) {
	begin := leaseclock.Now()
	for name, sleep := range map[string]func(*leaseclock.Moment){
		"by the wall clock":         func(m *leaseclock.Moment) { m.Wall = m.Wall.Add(MapLease) },
		"by the time it was asleep": func(m *leaseclock.Moment) { m.Suspended += MapLease },
		"by the monotonic clock":    func(m *leaseclock.Moment) { m.Time = m.Time.Add(MapLease) },
	} {
		now := begin
		l := &lease{now: func() leaseclock.Moment { return now }}
		if l.holds() {
			t.Errorf("%s: a lease that nobody gave holds", name)
		}
		l.extend(begin)
		earlier := begin
		earlier.Time = begin.Time.Add(-time.Second)
		l.extend(earlier) // an answer that comes late
		if !l.holds() {
			t.Errorf("%s: the lease does not hold when it begins", name)
		}
		if sleep(&now); l.holds() {
			t.Errorf("%s: the lease outlived the machine's sleep", name)
		}
	}
}
