package hatracker

import (
	"cmp"
	"slices"

	"github.com/quorate/quorate/internal/write/haclaim"
	"github.com/quorate/quorate/internal/write/overlap"
)

// series is what the judge knows about a series.
type series struct {
	hash   uint64
	target *target
	// runs have its stored samples, and those that are being stored, in order of time.
	runs    []run
	senders []sender
	step    int64
	trend   trend
	// up is its metric. report means that Prometheus writes it for failed scrapes too.
	up, report bool
	// resumed means that its stored server was still its source when it was read.
	resumed bool
	// lead is by how much the last turn begins earlier for it. Scrapes that share a target have offsets of their own.
	lead int64
	// granted means that a request was to store it, and admitted that no limit has rejected it then.
	granted, admitted bool
	// forgotten means that it has left the table, as it does at the time expires of the node's clock.
	forgotten bool
	expires   int64
	// labels are kept while it holds samples that no request may release.
	labels []byte
	rescue *rescue

	// runs start here, so that a judgement touches little memory.
	oneRun [1]run
}

// rescue has held samples that a request is to store. They are remembered for the retry of that request.
type rescue struct {
	// by is nil until a request has the series.
	by *server
	// at is the last sample of that request.
	at      int64
	samples []haclaim.Sample
}

func (s *series) stepOf(me *sender) int64 { return cmp.Or(me.step, s.step, s.target.step) }

// judge sets the fates of a claim's samples.
func (s *series) judge(c *claim, me *sender, h *hearing) {
	me.preferred = c.preferred
	if r := s.rescue; r != nil && r.by == me.server && c.samples[0].Time > r.at {
		s.rescue = nil
	}
	for i := range c.samples {
		c.samples[i].Fate = s.judgeSample(me, &c.samples[i], h)
	}
	if c.samples[len(c.samples)-1].Fate == haclaim.Store {
		s.admitted, s.granted = s.granted, true
	}
	s.answer(c, me, h)
}

// answer completes the answer to a claim, and has its request store the released samples.
func (s *series) answer(c *claim, me *sender, h *hearing) {
	s.unpark(h)
	for _, x := range h.released {
		if at, own := slices.BinarySearchFunc(c.samples, x.Time, compareTime); own && c.samples[at].Stale == x.Stale {
			c.samples[at].Fate = haclaim.Store
			continue
		}
		if s.rescue == nil {
			s.rescue = new(rescue)
		}
		*s.rescue = rescue{by: me.server, at: me.last, samples: append(s.rescue.samples, x)}
	}
	h.released = h.released[:0]
	if s.rescue != nil && s.rescue.by == me.server {
		c.rescued = s.rescue.samples
	}
	if !c.preferred && c.samples[len(c.samples)-1].Fate == haclaim.Store {
		c.silence = h.timing.patience(s.step)
	}
	c.standby = s.isOwnedByAnother(c.replica)
	h.account.keepLabels(s, c.labels)
}

// park releases a server's held samples, and keeps them for the next request with the series.
func (s *series) park(me *sender, h *hearing) {
	others := h.released
	h.released = nil
	s.settle(me, me.last, h)
	if s.rescue != nil {
		h.released = append(h.released, s.rescue.samples...)
	}
	if len(h.released) > 0 {
		s.rescue = &rescue{samples: h.released}
	}
	h.released = others
}

// unpark adds the parked samples to the released ones.
func (s *series) unpark(h *hearing) {
	if s.rescue != nil && s.rescue.by == nil {
		h.released, s.rescue = append(s.rescue.samples, h.released...), nil
	}
}

func compareTime(x haclaim.Sample, t int64) int { return cmp.Compare(x.Time, t) }

func (s *series) judgeSample(me *sender, x *haclaim.Sample, h *hearing) haclaim.Fate {
	if s.isEarlyCopy(me, x.Time, h) {
		return haclaim.Drop
	}
	if tail := s.tail(); me.last == never && tail != nil && x.Time > tail.last.T && x.Value < tail.last.V/2 {
		me.fell = x.Time // no clock explains that, so its values from before were higher too
	}
	isNewest := me.note(x, h.now)
	s.target.hear(s, me, x, h)
	if isNewest && x.Stale {
		s.settleOthers(me, h)
	}
	if x.Time > s.last() {
		return s.offer(me, x, h)
	}
	fate := s.fill(me, x, h)
	if isNewest {
		me.held = me.held[:0]
	}
	if isNewest && x.Stale && !s.tail().marked {
		me.hold(x)
	}
	return fate
}

// isEarlyCopy reports whether a sample is far ahead of the clock, while another server sends the series on time.
func (s *series) isEarlyCopy(me *sender, t int64, h *hearing) bool {
	latest := h.now + overlap.ClockSkew + h.timing.delay()
	return t > latest && slices.ContainsFunc(s.senders, func(other sender) bool {
		return other.server != me.server && other.last <= latest && h.now-other.last <= h.timing.horizon(other.step)
	})
}

// offer returns the fate of a sample that is later than all stored ones. One that is held counts as dropped.
func (s *series) offer(me *sender, x *haclaim.Sample, h *hearing) haclaim.Fate {
	if x.Stale && s.isEndedByAnother(me) && (len(me.held) == 0 || me.held[0].Time-s.last() <= h.timing.horizon(s.step)) {
		me.held = me.held[:0]
		return haclaim.Drop
	}
	clock := h.clockAt(x.Time)
	s.settle(me, clock, h)
	if len(me.held) == 0 {
		if fate := s.decide(me, x, clock, h); fate != haclaim.Undecided {
			return fate
		}
	}
	if h.noMemory && len(me.held) >= max(cap(me.held), 1) { // a failover needs one
		return haclaim.Defer
	}
	me.hold(x)
	return haclaim.Drop
}

// clockAt returns the clock of a server that sends a sample. One that is deferred sends no later samples.
func (h *hearing) clockAt(t int64) int64 {
	if h.noMemory {
		return max(t, h.now)
	}
	return t
}

func (s *series) isEndedByAnother(me *sender) bool {
	tail := s.tail()
	return tail != nil && tail.marked && tail.by != me.server
}

// settle decides about a server's held samples, as far as it can at a time of that server's clock. It releases those
// that are to be stored.
func (s *series) settle(me *sender, clock int64, h *hearing) {
	for len(me.held) > 0 {
		x := me.held[0]
		fate := s.decide(me, &x, clock, h)
		if fate == haclaim.Undecided {
			return
		}
		me.drop(min(len(me.held), 1))
		if fate == haclaim.Store {
			h.released = append(h.released, x)
		}
	}
}

// settleOthers releases the marker of a server that has waited for this one's.
func (s *series) settleOthers(me *sender, h *hearing) {
	for i := range s.senders {
		if other := &s.senders[i]; other != me && other.ended {
			s.settle(other, other.last, h)
		}
	}
}

// decide returns the fate of a server's oldest open sample. It is Undecided if that must be held.
func (s *series) decide(me *sender, x *haclaim.Sample, clock int64, h *hearing) haclaim.Fate {
	source, until := s.sourceAt(me, x.Time)
	if source == me.server && x.Time > until && s.target.serverAfter(x.Time) == me.server {
		until = forever
	}
	switch {
	case x.Time <= s.last(), source != nil && x.Time > until, source != nil && source != me.server && until != forever:
		return s.passOver(me, x, clock, h)
	case (source == me.server || source == nil) && until == forever && s.awaitsOwner(me, x.Time, h):
		return haclaim.Undecided
	case source == me.server:
		return s.accept(me, x, clock, h)
	case source == nil:
		return s.adopt(me, x, clock, h)
	case source == &s.target.stranger && s.mayBeAlone(x):
		if me.hasWaited(x.Time, clock, s.step, h) {
			return s.accept(me, x, clock, h)
		}
	case s.takeOver(me, source, clock, h):
		return s.decide(me, x, clock, h)
	}
	return haclaim.Undecided
}

// mayBeAlone reports whether a sample may have to be stored though its server is not known to be that of the stored ones.
// Irregular times do not show that, and the judge before may have held the other server's marker.
func (s *series) mayBeAlone(x *haclaim.Sample) bool {
	return x.Stale || s.tail().isAnonymous() && len(s.senders) == 1
}

// awaitsOwner reports whether the owner of the target has yet to show if it sends the series. Its shards
// send a backlog at different paces, so only the node's clock tells that.
func (s *series) awaitsOwner(me *sender, at int64, h *hearing) bool {
	t := s.target
	if len(t.turns) == 0 || t.owner() == me.server {
		return false
	}
	if owner := s.senderOf(t.owner()); owner != nil && (!owner.gone || !owner.ended) {
		return false
	}
	last, isNew := t.turns[len(t.turns)-1], len(s.runs) == 0 || s.tail().marked
	isLikely := !last.first || s.isInOwnersRhythm() || isNew && t.mayBeCopy(me.server)
	if !isLikely {
		return false
	}
	return at > last.until && h.now-max(last.began, me.met) < int64(h.timing) && h.account.mayHoldNew()
}

// isInOwnersRhythm reports whether the series was read with the times of the owner's scrapes.
func (s *series) isInOwnersRhythm() bool {
	tail := s.tail()
	return tail != nil && tail.step != 0 && tail.isOf(nil, s.target.reported)
}

// sourceAt returns the server whose samples of a time are stored, or nil if none sends the series. until is the end of its turn.
func (s *series) sourceAt(me *sender, t int64) (_ *server, until int64) {
	until = forever
	isSentBy := func(of *server) bool {
		sender := s.senderOf(of)
		return sender != nil && (!sender.gone || sender == me || until != forever)
	}
	tail, lead := s.tail(), s.lead
	for _, turn := range slices.Backward(s.target.turns) {
		turn.from, turn.until, lead = turn.from-lead, turn.until-lead, 0
		switch {
		case !isSentBy(turn.server) && (turn.first || !s.isUnheard() || s.senderOf(turn.server) != nil):
		case turn.first && s.resumed && !s.isResumedBy(turn.server): // that needs a change of the whole target
		case turn.from <= t:
			return turn.server, until
		default:
			until = turn.until
		}
	}
	switch {
	case tail == nil, tail.marked:
		return nil, until
	case isSentBy(tail.by):
		return tail.by, until
	case tail.by != nil:
		return nil, until
	case (s.resumed || len(s.target.turns) > 0) && (tail.isOf(me.server, t) || tail.isAnonymous() && me.preferred):
		return me.server, until
	}
	return &s.target.stranger, until
}

// passOver drops a sample whose time belongs to another server. If it is the marker with which
// its server has ended the series, it counts from the first time that does not.
func (s *series) passOver(me *sender, x *haclaim.Sample, clock int64, h *hearing) haclaim.Fate {
	tail := s.tail()
	if !me.ended || x.Time < me.last || tail == nil || tail.marked {
		return haclaim.Drop
	}
	later := *x
	later.Time = max(x.Time, tail.last.T+1)
	if n := len(s.target.turns); n > 0 {
		later.Time = max(later.Time, s.target.turns[n-1].from)
	}
	fate := s.decide(me, &later, clock, h)
	if fate == haclaim.Store {
		*x = later
	}
	return fate
}

// isUnheard reports whether the series goes on, but has only samples that were read. Any server may then send it.
func (s *series) isUnheard() bool {
	tail := s.tail()
	return tail != nil && tail.by == nil && !tail.marked
}

// isResumedBy reports whether a server goes on with the stored samples of the series.
func (s *series) isResumedBy(of *server) bool { return s.tail().isOf(of, s.senderOf(of).last) }

// takeOver makes a server the source of the series if the samples of that source are overdue, and reports whether it has.
// While the source goes on with the target, they may be in a late request, and are awaited for longer.
func (s *series) takeOver(me *sender, source *server, clock int64, h *hearing) bool {
	t, step := s.target, s.stepOf(me)
	isSilentSince := func(last int64) bool {
		return clock-last > h.timing.horizon(step) || clock-max(last, me.since) > h.timing.patience(step)
	}
	theirs, showsSuccess := s.senderOf(source), s.up && me.value > 0
	switch {
	case h.now-t.woke < int64(h.timing): // after an outage, the first backlog to arrive says nothing of the other
		return false
	case len(s.runs) == 0 && clock-me.since > h.timing.horizon(step): // the source has sent nothing that could be stored
		theirs.gone = true
		return true
	case len(s.runs) == 0:
		return false
	case t.owner() == me.server && t.turns[len(t.turns)-1].first && theirs != nil: // the judge before had not completed a change
	case !isSilentSince(s.last()):
		return false
	case s.report && !showsSuccess && clock-t.last <= h.timing.horizon(step): // this server's scrapes may fail
		return false
	case isSilentSince(t.last):
	case theirs != nil && theirs.ended && theirs.last > t.failed: // it has ended only this series
		theirs.gone = true
		return true
	case t.last-s.last() <= h.timing.horizon(step):
		return false
	}
	h.overdue = true
	return h.mayChange && t.change(me.server, source, s, clock, h)
}

// adopt returns the fate of a sample of a series that no other server sends. The owner of its target has the first right to it.
func (s *series) adopt(me *sender, x *haclaim.Sample, clock int64, h *hearing) haclaim.Fate {
	t, step := s.target, s.stepOf(me)
	owner := t.owner()
	switch {
	case owner == nil, owner == me.server:
	case s.isEndedByAnother(me) && me.last <= me.since && len(me.held) > 0: // it has not gone on since
		return haclaim.Undecided
	case clock-t.reported > h.timing.horizon(max(step, t.step)):
		t.begin(turn{server: me.server, from: t.reported + 1, until: t.reported, began: h.now})
	case !t.mayBeCopy(me.server), !h.account.mayHoldNew():
	case t.fails() && clock-me.since > h.timing.patience(step) && me.last > me.since+step: // only this server reaches the target
		t.begin(turn{server: me.server, from: t.last + 1, until: t.last, began: h.now})
	case clock-me.since <= h.timing.horizon(step):
		return haclaim.Undecided
	default:
		if last, relabelled := t.isRelabelled(owner, me.server, clock, h.timing); relabelled {
			return dropUntil(last, x)
		}
	}
	return s.accept(me, x, clock, h)
}

func dropUntil(t int64, x *haclaim.Sample) haclaim.Fate {
	if x.Time <= t {
		return haclaim.Drop
	}
	return haclaim.Undecided
}

// accept returns the fate of a sample of the series' source.
func (s *series) accept(me *sender, x *haclaim.Sample, clock int64, h *hearing) haclaim.Fate {
	switch {
	case x.Stale && s.isEndedByAnother(me), !x.Stale && s.collidesWithTail(me, x, cmp.Or(s.stepOf(me), usualStep)):
		return haclaim.Drop
	case !x.Stale, !s.goesOnWithout(me, x.Time, clock, h):
		s.advance(me, x, h)
		return haclaim.Store
	case me.ended && x.Time >= me.last:
		return haclaim.Undecided
	}
	return haclaim.Drop
}

// goesOnWithout reports whether another server still sends a series that its source has ended at a time.
// It does not count if the source has begun a series in that scrape, which may replace this one.
func (s *series) goesOnWithout(me *sender, t, clock int64, h *hearing) bool {
	step := s.stepOf(me)
	if s.target.begun == t {
		return false
	}
	return slices.ContainsFunc(s.senders, func(other sender) bool {
		if other.server == me.server || other.ended || other.gone {
			return false
		}
		if _, relabelled := s.target.isRelabelled(me.server, other.server, other.server.clock(h.now), h.timing); relabelled {
			return false
		}
		if !me.ended && me.last-t > step*3/2 { // it has resumed, and the other server has not taken over meanwhile
			return other.last > t
		}
		return other.server.clock(h.now)-other.last <= h.timing.patience(step) && clock-other.last <= h.timing.horizon(step)
	})
}

// advance makes a sample the last stored one.
func (s *series) advance(me *sender, x *haclaim.Sample, h *hearing) {
	t, tail := s.target, s.tail()
	s.step = cmp.Or(me.step, s.step)
	t.note(s, me.server, x, h.now)
	if tail != nil && !x.Stale {
		s.trend.observe(tail.last.V, x.Value, x.Time)
	}
	switch {
	case x.Stale:
		me.gone = me.ended
	case (tail == nil || tail.marked) && x.Time > t.begun:
		t.begun = x.Time
		h.account.touch(t)
	}
	s.extend(len(s.runs), me.server, x, h.timing)
	for i := range s.senders {
		other := &s.senders[i]
		if other == me {
			continue
		}
		other.since = other.server.clock(h.now)
		other.dropUntil(x.Time)
		if x.Stale && other.ended {
			other.held, other.gone = other.held[:0], true
		}
	}
}

// holds reports whether the series holds any sample, and whether one is a server's last marker.
func (s *series) holds() (samples, marker bool) {
	samples = s.rescue != nil && s.rescue.by == nil
	for i := range s.senders {
		holds := len(s.senders[i].held) > 0
		samples, marker = samples || holds, marker || holds && s.senders[i].ended
	}
	return samples, marker
}

// bytes returns about how much memory the series takes in a table.
func (s *series) bytes() int64 {
	const seriesBytes, runBytes, senderBytes = 240, 56, 104
	n := seriesBytes + runBytes*(cap(s.runs)-1) + senderBytes*cap(s.senders) + len(s.labels)
	for i := range s.senders {
		n += bytesOf(s.senders[i].held)
	}
	if s.rescue != nil {
		n += bytesOf(s.rescue.samples)
	}
	return int64(n)
}

func bytesOf(samples []haclaim.Sample) int {
	const sampleBytes = 56
	n := sampleBytes * cap(samples)
	for i := range samples {
		n += len(samples[i].Histogram)
	}
	return n
}
