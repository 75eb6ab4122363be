package hatracker

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/quorate/quorate/internal/write/haclaim"
)

// sender is what one server has sent of a series.
type sender struct {
	server *server
	// last is the time of its newest sample, value that of the newest that is no marker, and fell when that last fell.
	last  int64
	value float64
	fell  int64
	// distance is that of its last two samples. step grows only after two long ones, since one is an outage.
	distance, step int64
	// since is the time on its clock at which another server's sample was last stored.
	since int64
	// met is the node's clock at its first sample.
	met int64
	// held are its samples whose fate is open, in order of time.
	held []haclaim.Sample
	// next is the series that has followed in its last request.
	next *series
	// ended means that its newest sample is a staleness marker. gone means that no more samples are awaited.
	ended, gone bool
	// preferred is that of its last claim.
	preferred bool
}

// maxSenders limits the servers that a series remembers.
const maxSenders = 4

// senderOf returns what a server has sent of the series, or nil.
func (s *series) senderOf(of *server) *sender {
	for i := range s.senders {
		if s.senders[i].server == of {
			return &s.senders[i]
		}
	}
	return nil
}

// senderNamed is senderOf for the name of a server.
func (s *series) senderNamed(replica name) *sender {
	for i := range s.senders {
		if s.senders[i].server.name == replica {
			return &s.senders[i]
		}
	}
	return nil
}

// addSender adds a server whose first sample has a time.
func (s *series) addSender(from *server, t, now int64) *sender {
	if len(s.senders) == maxSenders {
		oldest := slices.MinFunc(s.senders, func(a, b sender) int { return cmp.Compare(a.last, b.last) })
		s.senders = slices.DeleteFunc(s.senders, func(other sender) bool { return other.server == oldest.server })
	}
	for i := range s.senders {
		s.senders[i].server.meet(from)
		from.meet(s.senders[i].server)
	}
	if s.senders == nil {
		s.senders = make([]sender, 0, 2)
	}
	s.senders = append(s.senders, sender{server: from, last: never, fell: never, since: t, met: now})
	return &s.senders[len(s.senders)-1]
}

// meet notes a twin.
func (s *server) meet(twin *server) {
	if !slices.Contains(s.twins, twin) {
		s.twins = append(s.twins[max(len(s.twins)+1-maxSenders, 0):], twin)
	}
}

// note records a sample, and reports whether it is the sender's newest.
func (me *sender) note(x *haclaim.Sample, now int64) bool {
	if x.Time <= me.last {
		return false
	}
	if x.Time > me.server.newest {
		me.server.newest, me.server.heard = x.Time, now
	}
	if !x.Stale {
		if me.last != never {
			me.noteChange(x)
		}
		if me.ended || me.step > 0 && x.Time-me.last > 2*me.step { // it begins anew
			me.since, me.met = x.Time, now
		}
		me.value, me.gone = x.Value, false
	}
	me.last, me.ended = x.Time, x.Stale
	return true
}

func (me *sender) noteChange(x *haclaim.Sample) {
	if x.Value < me.value {
		me.fell = x.Time
	}
	if !me.ended {
		distance := x.Time - me.last
		me.distance, me.step = distance, min(distance, cmp.Or(me.distance, distance))
	}
}

// hasWaited reports whether another server's sample of a time is overdue, both by the sender's clock and by the node's.
func (me *sender) hasWaited(t, clock, step int64, h *hearing) bool {
	return clock-t > h.timing.patience(step) && h.now-me.met >= h.timing.delay()
}

// hold keeps a copy of a sample, unless it has one.
func (me *sender) hold(x *haclaim.Sample) {
	at, found := slices.BinarySearchFunc(me.held, x.Time, compareTime)
	if !found {
		me.held = slices.Insert(me.held, at, *x)
		me.held[at].Histogram = bytes.Clone(x.Histogram)
	}
}

// dropUntil drops the held samples up to a time. A last marker stays, since it says that the server has ended the series.
func (me *sender) dropUntil(t int64) {
	n := 0
	for n < len(me.held) && me.held[n].Time <= t {
		n++
	}
	if n > 0 && n == len(me.held) && me.ended {
		n--
	}
	me.drop(n)
}

// drop drops the first n held samples. The memory of a long list is freed with its last one.
func (me *sender) drop(n int) {
	const short = 8
	if cap(me.held) <= short {
		me.held = slices.Delete(me.held, 0, n)
		return
	}
	if me.held = me.held[n:]; len(me.held) <= short/2 {
		me.held = slices.Clone(me.held)
	}
}
