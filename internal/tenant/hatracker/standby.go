package hatracker

import (
	"math"
	"time"

	"github.com/quorate/quorate/internal/tenant/haclaim"
	"github.com/quorate/quorate/metasvc"
)

// heartbeatDelay is the time in which a node learns what the others have stored.
const heartbeatDelay = 2 * time.Second

// standing is how a request of another replica relates to what is stored of the elected one.
type standing struct {
	// accepted means that the request need not wait. Its samples from start on are dropped, and
	// the others are looked up.
	accepted bool
	start    int64
	// propose means that its sender should be elected, from the sample time from. The leader has to
	// confirm that the elected replica was silent for as long as silence.
	propose bool
	from    int64
	silence time.Duration
}

// deferral is a request that waits for the elected replica.
type deferral struct {
	// since is when it first arrived, and last the time of its newest sample.
	since time.Duration
	last  int64
}

// compare judges a request of a replica that is not elected. wall is the node's clock in ms.
func (s *sight) compare(now time.Duration, wall int64, r *replica) standing {
	s.mu.Lock()
	defer s.mu.Unlock()
	last, failover := r.last(), time.Duration(r.timing)
	s.timing, s.wanted, s.lag = r.timing, now, min(s.lag, wall-max(0, last))

	span := s.spanLocked(now, wall, r)
	timeout, silent := s.silenceLocked(now)
	lead := r.timing.lead()
	relayed := r.relayed || silent >= lead && s.blocksBacklogLocked(now, span)
	if relayed {
		lead = timeout
	}
	if reaches(span, s.deferred.last, lead) {
		s.deferred = deferral{}
	}
	if reaches(span, last, lead) {
		if !reaches(span, last, r.timing.lead()) {
			s.relay.confirm(now, r.timing) // the group still depends on it
		}
		s.dropped = max(s.dropped, last)
		return standing{accepted: true, start: span.Start}
	}

	if s.deferred.since == 0 {
		s.deferred = deferral{now, last}
	}
	informed := now-s.deferred.since >= heartbeatDelay
	// A newly elected replica first sends its backlog.
	behind := now-s.since >= r.timing.gap() && span.Last() < wall-max(0, s.lag)-(timeout+failover).Milliseconds()
	switch {
	case r.companion != haclaim.None && !informed:
		// The elected replica's samples in this request are not stored yet.
	case silent >= timeout && (!relayed || !informed):
		return s.proposeLocked(now, timeout)
	case silent >= timeout, behind:
		return s.proposeLocked(now, 0)
	case span.Empty() && last <= s.deferred.last+r.timing.interval().Milliseconds():
		// Nobody knows what is stored, so the storage decides. After a restart, only the next
		// requests of a connection can show a relay.
		mayBeRelayed := relayed || s.restarted && r.connection.Address != ""
		return standing{accepted: informed && mayBeRelayed, start: math.MaxInt64}
	case relayed && r.newest == haclaim.None && !span.Empty():
		// A clock that is ahead does not show that the elected replica is late.
		s.deferred = deferral{}
		return standing{accepted: true, start: span.Start}
	case relayed && informed:
		// The queue had nothing of the elected replica for the timeout, and waiting cannot change that.
		return s.proposeLocked(now, 0)
	}
	return standing{}
}

// reaches reports whether a sample time is at most lead after the end of a span.
func reaches(span metasvc.SampleSpan, t int64, lead time.Duration) bool {
	return !span.Empty() && t <= span.Last()+lead.Milliseconds()
}

// spanLocked returns the sample times of the elected replica with which a request is compared.
func (s *sight) spanLocked(now time.Duration, wall int64, r *replica) metasvc.SampleSpan {
	// Early samples are copies only for a replica whose clock is ahead as well.
	span := s.all.stored
	if s.all.early.Last() <= wall-min(0, s.lag)+time.Duration(r.timing).Milliseconds() {
		span = span.Join(s.all.early, r.timing.gap())
	}
	if r.companion == haclaim.None {
		return span
	}
	// The elected replica's samples in the same request count as stored if they continue or begin the
	// span. The storage may still reject them, so they count for this request only.
	if reaches(span, r.companion, r.timing.gap()) {
		span.End = max(span.End, r.companion+1)
	} else if start := r.companion - r.timing.interval().Milliseconds(); span.Empty() && now-s.since < heartbeatDelay && start <= r.oldest {
		span = metasvc.SampleSpan{Start: start, End: r.companion + 1}
	}
	return span
}

// silenceLocked returns how long the elected replica may be silent, and how long it has been.
func (s *sight) silenceLocked(now time.Duration) (timeout, silent time.Duration) {
	switch heard := s.all.at; {
	case heard == 0:
		return s.timing.gap(), now - s.since
	case heard-s.resumed >= s.timing.interval():
		// Only a whole interval without a pause shows that silence is unusual for the replica.
		return time.Duration(s.timing), now - heard
	default:
		return s.timing.gap(), now - heard
	}
}

// blocksBacklogLocked reports whether a newly elected replica has stopped within its backlog while
// another one's request waits. That reveals a relay which gives no other sign.
func (s *sight) blocksBacklogLocked(now time.Duration, span metasvc.SampleSpan) bool {
	d, lead := s.deferred, s.timing.lead()
	return d.since != 0 && now-d.since >= lead && d.last < s.failedOver && !span.Empty() && !reaches(span, d.last, lead)
}

// proposeLocked asks for an election, unless the last proposal is too recent.
func (s *sight) proposeLocked(now, silence time.Duration) standing {
	if now-s.proposed < proposeEvery {
		return standing{}
	}
	s.proposed = now
	return standing{propose: true, from: s.dropped + 1, silence: silence}
}
