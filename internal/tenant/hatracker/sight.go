package hatracker

import (
	"math"
	"sync"
	"time"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/tenant/haclaim"
	"github.com/quorate/quorate/metasvc"
)

// round is one round of an election, in which one replica was elected.
type round struct {
	election metasvc.ElectionID
	number   uint64
}

// timing is a failover time. The other durations of a group follow from it.
type timing time.Duration

// lead is how far a dropped sample may be ahead of the elected replica's stored ones.
func (t timing) lead() time.Duration { return time.Duration(t) / 3 }

// pause is the silence that marks a replica as one that sends in bursts.
func (t timing) pause() time.Duration { return time.Duration(t) * 3 / 4 }

// interval is the longest scrape interval that causes no elections.
func (t timing) interval() time.Duration { return time.Duration(t) * 2 }

// gap is the longest silence of a healthy replica: an interval, and the delay of a batch.
func (t timing) gap() time.Duration { return time.Duration(t) * 5 / 2 }

// memory is how long a relay or a watched series is remembered without a new sign of it.
func (t timing) memory() time.Duration { return time.Duration(t) * 30 }

// auditEvery is the shortest pause between two audits of a watchlist.
func (t timing) auditEvery() time.Duration { return time.Duration(t) / 10 }

// sight is what this node knows about the replica that was elected in one round. Times of type
// Duration are readings of Elections.clock, and 0 stands for never. Sample times are in ms.
type sight struct {
	tenant quorate.TenantID
	group  string
	// since is when the node first needed to know.
	since time.Duration
	// failedOver is the time (ms) of the failover that began the round, or None. restarted means that
	// the round is older than this process.
	failedOver int64
	restarted  bool
	relay      *relay

	mu     sync.Mutex // guards what follows
	timing timing
	// newest is the newest sample that this node may have stored.
	newest int64
	// own is what this node has stored, and all what any node has.
	own, all progress
	// resumed is when the replica's last pause ended.
	resumed time.Duration

	// wanted is when another replica last sent, and proposed when one was last proposed.
	wanted, proposed time.Duration
	// lag is the lowest age (ms) at which samples of other replicas have arrived. It is negative
	// for a clock that is ahead.
	lag int64
	// dropped is the newest sample of theirs that this node has dropped.
	dropped int64
	// deferred is the first request of theirs that the elected replica has not reached yet.
	deferred deferral
}

// progress is what is stored of a replica.
type progress struct {
	stored, early metasvc.SampleSpan
	// at is when a span last grew. Until then, it is when the first samples arrived.
	at time.Duration
}

// add extends the spans, and reports whether either ends later now.
func (p *progress) add(stored, early metasvc.SampleSpan, gap time.Duration) bool {
	grows := stored.Last() > p.stored.Last() || early.Last() > p.early.Last()
	p.stored, p.early = p.stored.Join(stored, gap), p.early.Join(early, gap)
	return grows
}

func newSight(e *metasvc.Election, q *relay, started time.Time, now time.Duration) *sight {
	s := &sight{
		tenant: e.Tenant, group: e.Group, since: now, failedOver: haclaim.None, restarted: e.Seen < started.UnixMilli(), relay: q,
		newest: haclaim.None, dropped: haclaim.None, lag: math.MaxInt64,
	}
	if e.Round > 1 {
		s.failedOver = e.Seen
	}
	return s
}

// receive notes samples of the elected replica that are about to be stored.
func (s *sight) receive(now time.Duration, r *replica) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.timing, s.newest = r.timing, max(s.newest, r.newest)
	if s.own.at == 0 {
		s.own.at = now
	}
}

// confirm notes that a request of the elected replica is stored, up to a sample time.
func (s *sight) confirm(now time.Duration, last int64, isEarly bool) {
	stored, early := metasvc.SampleSpan{Start: last, End: last + 1}, metasvc.SampleSpan{}
	if isEarly {
		stored, early = early, stored
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.own.add(stored, early, s.timing.gap()) {
		s.own.at = now
		s.advance(now, stored, early)
	}
}

// learn takes what the metadata leader knows from all nodes.
func (s *sight) learn(now time.Duration, p metasvc.PairBeat) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.advance(max(1, now-p.Age), p.StoredSpan(), p.Early)
}

// advance adds what a node had stored at a time. The caller holds mu.
func (s *sight) advance(at time.Duration, stored, early metasvc.SampleSpan) {
	if !s.all.add(stored, early, s.timing.gap()) {
		return
	}
	silent := at - s.all.at
	if silent > s.timing.pause() {
		s.resumed = at
	}
	if silent > s.timing.gap() && s.all.at != 0 {
		s.lag = math.MaxInt64 // after an outage, the others have a backlog too
	}
	s.all.at = max(s.all.at, at)
}

// report returns this node's part of a heartbeat, if it has one, and whether it needs the others'.
func (s *sight) report(now time.Duration, key round) (p metasvc.PairBeat, has, wants bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return metasvc.PairBeat{
		Election: key.election, Round: key.number, Age: max(0, now-s.own.at), Newest: s.newest,
		HasSpans: true, Stored: s.own.stored, Early: s.own.early,
	}, s.own.at != 0, s.wanted != 0 && now-s.wanted < remember
}

// stored returns the last span that any node has stored.
func (s *sight) stored() metasvc.SampleSpan {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.all.stored.Join(s.all.early, s.timing.gap())
}
