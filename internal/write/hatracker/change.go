package hatracker

import (
	"cmp"

	"github.com/quorate/quorate/internal/write/overlap"
)

// handover is what the series of a target show about the time at which another server can take it over.
type handover struct {
	to   *server
	step int64
	// until is the time of the newest stored sample. The server's samples must be more than distance later. That holds
	// for all series if it does for one counter: the server's values are as much older as its clock is ahead.
	until, distance int64
	// firsts are the times of the first held samples of the series, if the server is new to them.
	firsts []int64
	// falls means that all held samples of some counter are too low. lacks means that some series has none yet.
	falls, lacks bool
}

// change begins a server's turn, because the samples of the source of one series are overdue. The turn begins after
// all that is stored, and where no counter falls. It reports false if it waits for samples that show that time.
func (t *target) change(to, source *server, overdue *series, clock int64, h *hearing) bool {
	const manySeries = 10_000 // are looked at only once a second
	if t.tried == h || t.tried != nil && len(t.series) > manySeries && h.now-t.tried.now < sweepEvery.Milliseconds() {
		return false
	}
	o := handover{to: to, step: cmp.Or(overdue.stepOf(overdue.senderOf(to)), usualStep), until: never}
	if source == t.owner() || source == &t.stranger {
		o.until = t.last
	}
	for _, s := range t.series {
		if s == overdue || s.bearsOn(to, source) {
			o.add(s, s.last() >= overdue.last()-h.timing.patience(o.step), h)
		}
	}
	if t.tried == nil || h.now-t.postponed > h.timing.horizon(o.step) {
		t.postponed = h.now
	}
	safe := overlap.SafeDistance(o.step)
	switch {
	case o.falls && clock < overdue.last()+safe+o.step, (o.falls || o.lacks) && h.now-t.postponed < h.timing.delay():
		t.tried = h
		return false
	case o.falls:
		o.distance = safe
	}
	from := max(o.until+o.distance+1, o.firstWholeScrape(h.timing))
	t.giveUp(to, o.step, h)
	t.begin(turn{server: to, from: from, until: from - o.distance - 1, began: h.now})
	t.tried = nil
	h.account.touch(t)
	for _, s := range t.series {
		s.lead = s.leadTo(o.until, o.step)
	}
	for _, s := range t.series {
		if me := s.senderOf(to); me != nil && s != overdue {
			h.account.update(s, func() { s.park(me, h) })
		}
	}
	return true
}

// leadTo returns how long before a time the last scrape of the series was due. That is the same for all
// series of a scrape, also for those in a late request.
func (s *series) leadTo(t, step int64) int64 {
	tolerance := step / 20
	if s.last() == never || s.last() > t || max(s.step-step, step-s.step) > tolerance {
		return 0
	}
	return max((t-s.last()+tolerance)%step-tolerance, 0)
}

// bearsOn reports whether the series matters for the time at which its target changes from a source to a server.
// What the source writes while its scrapes fail does not, since it would keep out the other server's successful ones.
func (s *series) bearsOn(to, source *server) bool {
	tail := s.tail()
	if tail == nil || tail.by == to || s.report || s.target.fails() && tail.last.T > s.target.last {
		return false
	}
	return tail.by == nil || tail.by == source || source == &s.target.stranger || s.senderOf(to) != nil
}

// add takes in a series. live means that it has gone on until the source's samples stopped.
func (o *handover) add(s *series, live bool, h *hearing) {
	tail, me, step := s.tail(), s.senderOf(o.to), min(cmp.Or(s.step, o.step), o.step)
	o.until = max(o.until, tail.last.T)
	if tail.collides(tail.last, tail.last, step, false) {
		o.distance = max(o.distance, step/2)
	}
	live = live && !tail.marked
	if me == nil {
		o.lacks = o.lacks || live && tail.by == nil
		return
	}
	collides, fits := never, false
	for i := range me.held {
		switch x := &me.held[i]; {
		case x.Stale:
		case x.Time < tail.last.T+overlap.SafeDistance(step) && s.collidesWithTail(me, x, step):
			collides, fits = x.Time, false
		default:
			fits = true
		}
	}
	o.distance = max(o.distance, collides-tail.last.T)
	if live && len(me.held) > 0 && h.now-me.met < 2*h.timing.horizon(step) {
		o.firsts = append(o.firsts, me.held[0].Time)
	}
	if live && !fits && !me.ended {
		o.falls, o.lacks = o.falls || collides > tail.last.T+step/2, true
	}
}

// firstWholeScrape returns the time from which the server's scrapes are whole. The judge before may have held a part of the first.
func (o *handover) firstWholeScrape(t timing) int64 {
	earliest, first := forever, never
	for _, at := range o.firsts {
		earliest = min(earliest, at)
	}
	for _, at := range o.firsts {
		if at <= earliest+o.step+t.delay() {
			first = max(first, at)
		}
	}
	return first
}

// giveUp stops waiting for the series that the owner has not sent in a whole turn. Two pairs may share
// a target and the names of their servers, and would otherwise take turns if each has lost another one.
func (t *target) giveUp(successor *server, step int64, h *hearing) {
	if len(t.turns) == 0 {
		return
	}
	last := t.turns[len(t.turns)-1]
	if last.server == successor || h.now-last.began < h.timing.patience(step) || t.last < last.from {
		return
	}
	for _, s := range t.series {
		if owner := s.senderOf(last.server); owner != nil && owner.last < last.from {
			owner.gone = true
		}
	}
}
