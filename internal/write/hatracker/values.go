package hatracker

import (
	"cmp"

	"github.com/quorate/quorate/internal/write/haclaim"
	"github.com/quorate/quorate/internal/write/overlap"
)

// A value is stored if its time is in its server's turn. That is the same for all series of a scrape, whenever they arrive.

// decide returns the fate of a value, and records one that is to be stored. It is Undecided if that must be held.
func (s *series) decide(me *sender, x *haclaim.Sample, h *hearing) haclaim.Fate {
	var p place
	p.find(s, me, x)
	switch {
	case !p.ownBefore && s.target.owner() == stranger && me.isLone(): // the stored samples may be its own
		return h.wait(s)
	case p.isInside():
		return storeIf(p.ownBefore)
	}
	at, distance := s.turnAt(me, &p)
	turn := &s.target.turns[at]
	if turn.server == nil {
		turn.server = me.server
	}
	var fate haclaim.Fate
	if turn.server == me.server {
		fate = s.decideInTurn(me, &p, at, distance, h)
	} else {
		fate = s.decideForStandby(me, &p, turn, h)
	}
	if fate != haclaim.Store {
		return fate
	}
	return s.insert(me, &p, h)
}

func storeIf(condition bool) haclaim.Fate {
	if condition {
		return haclaim.Store
	}
	return haclaim.Drop
}

// turnAt returns the position of the turn of a server's value, and its distance from the turn before. For the server of a turn, that counts
// from the time at which the series was last due in the one before: scrapes that share a target have offsets of their own.
func (s *series) turnAt(me *sender, p *place) (at int, distance int64) {
	turns := s.target.turns
	for i := len(turns) - 1; i > 0; i-- {
		after := turns[i].after
		if turns[i].server == me.server && p.before != nil && !p.ownBefore {
			after = s.target.dueBy(after, p.before, p.step)
		}
		if p.T > after {
			return i, p.T - after
		}
	}
	return 0, forever
}

// decideInTurn returns the fate of a value in its server's turn, which has a position. Only those at its ends may be left out.
func (s *series) decideInTurn(me *sender, p *place, at int, distance int64, h *hearing) haclaim.Fate {
	t := s.target
	switch {
	case p.after == nil && s.mayPrecedeReturn(p, at, h):
		return h.wait(s)
	case overlap.Collide(distance, p.step, false) && s.changesServer(p, at) && !t.hasOwnTime(me.server, p.T):
		return haclaim.Drop
	}
	isEarly := me.server == t.successor && p.T <= t.early
	return storeIf(!isEarly || p.ownBefore || p.after != nil || !s.trend.isNamedCounter())
}

// mayPrecedeReturn reports whether a value is near the end of a gap that has just ended. Whether a counter falls there shows only with the owner's next value.
func (s *series) mayPrecedeReturn(p *place, at int, h *hearing) bool {
	turns := s.target.turns
	return h.now < turns[at].awaits && len(s.senders) > 1 && turns[at+1].after-p.T < overlap.SafeDistance(p.step)
}

// changesServer reports whether a value is the first of the turn at a position, and follows another server's turn.
func (s *series) changesServer(p *place, at int) bool {
	turns := s.target.turns
	switch {
	case at == 0, turns[at-1].server == nil, turns[at-1].server == turns[at].server:
		return false
	case p.ownBefore:
		return p.before.last.T <= turns[at].after && len(s.senders) > 1
	}
	return p.before == nil || !p.before.isAnonymous()
}

// decideForStandby returns the fate of a value in another server's turn. It is needed only if that server has none for its time.
func (s *series) decideForStandby(me *sender, p *place, turn *turn, h *hearing) haclaim.Fate {
	t, theirs := s.target, s.progressOf(turn.server, me, h)
	lacks := theirs == nil || theirs.ended
	switch {
	case me.server == t.owner() && p.after == nil && t.hasOwnTime(me.server, p.T): // the turns say nothing of its time
		return haclaim.Store
	case !lacks && theirs.last < p.T && turn == t.current():
		return haclaim.Undecided
	case !lacks && theirs.last < p.T:
		return haclaim.Drop
	case lacks && (p.after == nil || p.ownAfter):
		return s.decideAlone(me, theirs, p, turn, h)
	case p.after == nil, p.T > t.judged:
		return haclaim.Drop
	case s.stepOf(me) == 0: // the distance that it must keep is not known yet
		return h.wait(s)
	}
	return storeIf(p.ownBefore || p.isGap(h) && !t.isRelabelled(me, p.T, h))
}

// decideAlone returns the fate of a value of a series that the server of its turn has ended, or has not sent. theirs is then nil.
func (s *series) decideAlone(me, theirs *sender, p *place, turn *turn, h *hearing) haclaim.Fate {
	t, horizon := s.target, h.timing.horizon(s.stepOf(me))
	endedAlone := theirs != nil && me.marked < theirs.last-horizon
	clock := me.clock(h.now)
	if theirs != nil && !me.ended { // its own marker may be late
		clock = me.last
	}
	hasFailed := theirs != nil && theirs.last <= t.failed
	switch {
	case p.ownBefore && p.before.last.T > max(turn.after, t.judged): // it has waited before
		return haclaim.Store
	case p.ownBefore && me.isLone(), theirs == nil && !t.mayBeCopy(me.server), len(s.runs) == 0 && !h.account.mayHoldNew():
		return haclaim.Store
	case clock-p.T <= horizon, !endedAlone && h.now-me.waiting < int64(h.timing): // shards send a backlog at different paces
		return h.wait(s)
	case theirs != nil && p.T < me.marked && me.marked-theirs.last <= horizon: // both have ended it
		return haclaim.Drop
	case hasFailed && turn != t.current():
		return haclaim.Drop
	case hasFailed && t.succeeded-t.failed > p.step: // its scrape has recovered, so it may be in a late request
		return h.wait(s)
	}
	return storeIf(p.ownBefore || !t.isRelabelled(me, p.T, h))
}

// progressOf returns what a server has sent of the series. It is nil if no samples of it are to be expected.
// A server that has sent none may be that of the stored ones.
func (s *series) progressOf(of *server, me *sender, h *hearing) *sender {
	theirs := s.senderOf(of)
	if tail := s.tail(); theirs == nil && tail != nil && tail.by == stranger {
		theirs = &sender{server: stranger, last: max(tail.last.T, tail.marker), ended: tail.isEnded(), heard: s.target.loaded}
	}
	if theirs == nil || h.now-max(theirs.heard, s.target.woke) > h.timing.memory(cmp.Or(me.step, s.step)) {
		return nil
	}
	return theirs
}
