package hatracker

import (
	"github.com/quorate/quorate/internal/write/haclaim"
	"github.com/quorate/quorate/internal/write/overlap"
)

// trend tells whether a series is a counter.
type trend struct {
	// fell is the time of the last stored sample that is lower than the one before.
	fell int64
	// named means that its name says so, or that it has histograms.
	named bool
	// dips means that it has fallen as no counter does. rises counts up to enoughRises.
	dips  bool
	rises uint8
}

const enoughRises = 3

// observe notes two neighbouring stored values, the later of which has a time.
func (t *trend) observe(earlier, later float64, at int64) {
	switch {
	case later > earlier:
		t.rises = min(t.rises+1, enoughRises)
	case later < earlier:
		t.fell, t.dips = max(t.fell, at), t.dips || later < 0 || overlap.FallsSlightly(earlier, later)
	}
}

// isNamedCounter reports whether its values agree with its name. Many gauges are called …_count or …_sum.
func (t *trend) isNamedCounter() bool { return t.named && !t.dips }

// falls reports whether PromQL would find a reset between two values.
func (t *trend) falls(earlier, later float64) bool {
	if t.isNamedCounter() {
		return later < earlier
	}
	return t.rises == enoughRises && !t.dips && overlap.FallsSlightly(earlier, later)
}

// collides reports whether a sample of another server than that of a run is too near to it.
// After a marker, and beside a run that may be its server's own, only a fall counts.
func (r *run) collides(earlier, later point, step int64, falls bool) bool {
	if !falls && (r.marked && r.last == earlier || r.isAnonymous()) {
		return false
	}
	return overlap.Collide(later.T-earlier.T, step, falls)
}

// dipsFrom reports whether a value is slightly below that of a counter's run which is known only by its rhythm.
// No server's own data do that, so two servers have the same rhythm.
func (s *series) dipsFrom(r *run, v float64) bool {
	return r.step != 0 && s.trend.isNamedCounter() && overlap.FallsSlightly(r.last.V, v)
}

// collidesWithTail reports whether a sample must not follow the last stored one. A reset is true if the
// sample's own server has seen it. If only the other one has, the sample is from before that reset.
func (s *series) collidesWithTail(me *sender, x *haclaim.Sample, step int64) bool {
	tail := s.tail()
	if tail == nil || s.isOwn(tail, me, x.Time) && !s.dipsFrom(tail, x.Value) {
		return false
	}
	safe, falls := overlap.SafeDistance(step), s.trend.falls(tail.last.V, x.Value)
	ownReset, storedReset := tail.last.T-safe < me.fell && me.fell <= x.Time, tail.last.T-safe < s.trend.fell
	isSameReset := me.fell <= x.Time && max(me.fell-s.trend.fell, s.trend.fell-me.fell) < safe
	switch {
	case isSameReset, storedReset && tail.by == nil: // the judge before may have got the server's
	case ownReset:
		falls = false
	case storedReset:
		falls = s.trend.isNamedCounter() || falls
	}
	return tail.collides(tail.last, point{x.Time, x.Value}, step, falls)
}
