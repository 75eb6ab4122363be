package hatracker

import (
	"cmp"
	"slices"

	"github.com/quorate/quorate/internal/write/haclaim"
	"github.com/quorate/quorate/internal/write/overlap"
)

// run is a stretch of one server's stored samples, without a gap. A marker ends it.
type run struct {
	// by is nil if the run was read from the storage. step is then that of its rhythm, or 0 if it has none.
	by   *server
	step int64
	// last has the time of its last sample, and the last value that is no marker.
	first, last point
	marked      bool
}

// point is the time and the value of a sample.
type point struct {
	T int64
	V float64
}

// isOf reports whether a server's sample at a time is known to belong with the run.
func (r *run) isOf(sender *server, t int64) bool {
	if r.step == 0 {
		return r.by == sender
	}
	return inRhythm(t-r.first.T, r.step) || inRhythm(t-r.last.T, r.step)
}

// takes is isOf for a further sample. Two servers may have nearly the same times.
func (r *run) takes(sender *server, t int64) bool {
	return r.isOf(sender, t) && (r.step == 0 || max(t-r.last.T, r.first.T-t) > r.step/2)
}

// isAnonymous reports whether nothing shows whose the run is.
func (r *run) isAnonymous() bool { return r.by == nil && r.step == 0 }

// add makes a sample the last one.
func (r *run) add(x point, stale bool) {
	r.last.T, r.marked = x.T, stale
	if !stale {
		r.last.V = x.V
	}
}

// tail returns the last run, or nil.
func (s *series) tail() *run {
	if len(s.runs) == 0 {
		return nil
	}
	return &s.runs[len(s.runs)-1]
}

// last returns the time of the last stored sample, or never.
func (s *series) last() int64 {
	if len(s.runs) == 0 {
		return never
	}
	return s.tail().last.T
}

// extend records a sample that is stored in the gap before the run at a position.
func (s *series) extend(at int, by *server, x *haclaim.Sample, t timing) {
	p := point{x.Time, x.Value}
	if at > 0 {
		before := &s.runs[at-1]
		if x.Stale || before.by == by && !before.marked && x.Time-before.last.T <= t.patience(s.step) {
			if before.by == by {
				before.add(p, x.Stale)
				return
			}
			p.V = before.last.V
		}
	}
	s.runs = slices.Insert(s.runs, at, run{by: by, first: p, last: p, marked: x.Stale})
}

// fill returns the fate of a sample that does not continue its series. It is stored among those of its own server, and in gaps.
func (s *series) fill(me *sender, x *haclaim.Sample, h *hearing) haclaim.Fate {
	at := s.search(x.Time)
	before, after := s.runAt(at-1), s.runAt(at)
	switch {
	case after != nil && after.first.T <= x.Time && s.isOwn(after, me, x.Time):
		return haclaim.Store
	case after != nil && after.first.T <= x.Time, !s.hasRoom(before, after, me, x, h):
		return haclaim.Drop
	}
	s.extend(at, me.server, x, h.timing)
	return haclaim.Store
}

// search returns the position of the first run that does not end before a time.
func (s *series) search(t int64) int {
	at, _ := slices.BinarySearchFunc(s.runs, t, func(r run, t int64) int { return cmp.Compare(r.last.T, t) })
	return at
}

func (s *series) runAt(i int) *run {
	if i < 0 || i >= len(s.runs) {
		return nil
	}
	return &s.runs[i]
}

// isOwn reports whether a run, which may be nil, counts as that of a server with a sample at a time.
func (s *series) isOwn(r *run, me *sender, t int64) bool {
	return r != nil && (r.takes(me.server, t) || r.isAnonymous() && me.preferred && len(s.senders) == 1)
}

// hasRoom reports whether a sample may be stored between two runs, either of which may be nil.
func (s *series) hasRoom(before, after *run, me *sender, x *haclaim.Sample, h *hearing) bool {
	step, p := cmp.Or(s.stepOf(me), usualStep), point{x.Time, x.Value}
	ownBefore, ownAfter := s.isOwn(before, me, x.Time), s.isOwn(after, me, x.Time)
	source, until := s.sourceAt(me, x.Time)
	if x.Time > until {
		return false
	}
	if after != nil && after.marked && after.first.T == after.last.T && ownBefore { // nothing but another server's marker
		return true
	}
	if x.Stale {
		return ownBefore && (after == nil || after.first.T-x.Time > h.timing.horizon(step))
	}
	isItsTurn := source == me.server && until != forever
	if !ownBefore && !ownAfter && !isItsTurn && !s.isGap(before, after, x.Time, step, h) {
		return false
	}
	if before != nil && !ownBefore && before.collides(before.last, p, step, s.trend.falls(before.last.V, p.V)) {
		return false
	}
	if after == nil || ownAfter {
		return true
	}
	resetsTwice := before != nil && s.trend.falls(before.last.V, p.V) && after.first.V >= before.last.V // the other server has yet to see it
	return !after.collides(p, after.first, step, resetsTwice || s.trend.falls(p.V, after.first.V))
}

// isGap reports whether other servers' runs have left a time free.
func (s *series) isGap(before, after *run, t, step int64, h *hearing) bool {
	switch {
	case after == nil: // an import leaves the present to a live server
		return before == nil || h.now-before.last.T > h.timing.horizon(step)
	case before == nil, before.marked: // by the other server's clock, the series may not have begun yet
		return h.imported || after.first.T-t >= overlap.SafeDistance(step)
	}
	return after.first.T-before.last.T > h.timing.patience(step)
}

// forgetPast forgets the runs that end before a time, if the series has many.
func (s *series) forgetPast(before int64) {
	const fewRuns = 4
	old := slices.IndexFunc(s.runs, func(r run) bool { return r.last.T >= min(before, s.last()) })
	if old > fewRuns {
		s.target.unread(s.runs[old-1].last.T)
		s.runs = slices.Clone(s.runs[old:])
	}
}
