package hatracker

import (
	"math"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/metasvc"
)

// round is one round of an election, in which one replica was elected.
type round struct {
	election metasvc.ElectionID
	number   uint64
}

// sight is what this node knows about the arrival of samples of the replica that was
// elected in one round. Times are readings of Elections.clock, and 0 stands for never.
type sight struct {
	tenant quorate.TenantID
	group  string
	// since is when the node first needed to know.
	since time.Duration
	// received is when samples last arrived at this node, and newest the time (ms) of the
	// newest one. heard is when samples last arrived at any node, as the leader says.
	received, newest, heard atomic.Int64
	// wanted is true if the next heartbeat must ask the leader for heard.
	wanted atomic.Bool
	// proposed is when this node last proposed another replica.
	proposed atomic.Int64
}

// precision is the precision of received. Requests write it only so often, because all
// requests of a group share it.
const precision = 50 * time.Millisecond

func newSight(e *metasvc.Election, now time.Duration) *sight {
	s := &sight{tenant: e.Tenant, group: e.Group, since: now}
	s.newest.Store(math.MinInt64)
	return s
}

// receive notes samples that have just arrived.
func (s *sight) receive(now time.Duration, newest int64) {
	raise(&s.newest, newest)
	if now-time.Duration(s.received.Load()) >= precision {
		raise(&s.received, int64(now))
	}
}

// silence returns for how long no node has received samples. known is false if none is
// known to have received any. The time then counts from when the node first asked.
func (s *sight) silence(now time.Duration) (silent time.Duration, known bool) {
	last := time.Duration(max(s.received.Load(), s.heard.Load()))
	if last == 0 {
		return now - s.since, false
	}
	return now - last, true
}

// raise sets a value to v unless it is higher.
func raise(value *atomic.Int64, v int64) {
	for old := value.Load(); old < v && !value.CompareAndSwap(old, v); {
		old = value.Load()
	}
}
