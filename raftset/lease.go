package raftset

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/base/leaseclock"
)

const (
	// leaseSlack is taken off a promise for good measure.
	leaseSlack = 10 * time.Millisecond
	// driftShare is what part of a promise may be lost to clocks that do not run
	// alike: 1/500 is two clocks each off by one in a thousand.
	driftShare = 500
)

// leaseSpan is for how long after a heartbeat was sent its leader may rely on
// what was promised in answer to it.
func leaseSpan(promised time.Duration) time.Duration {
	return max(0, promised-promised/driftShare-leaseSlack)
}

// lease is what other members have promised a leader: not to vote another into
// office for a while. As long as a quorum's promises last, nobody else leads
// (PROTOCOL 24). The time that this machine sleeps counts, since others go on.
type lease struct {
	mu   sync.Mutex
	term uint64 // of the leader that the rest is about
	// revoked tells that leadership was to be handed over in the term. It stays
	// so, whatever came of it: the call may arrive at any later time.
	revoked bool
	// kept is what each member has promised.
	kept map[quorate.ReplicaID]reliance
}

// reliance is for how long after a heartbeat was sent its leader may rely on the
// promise in the answer.
type reliance struct {
	sent leaseclock.Moment
	span time.Duration
}

func (r reliance) lasts(now leaseclock.Moment) bool { return now.Sub(r.sent) < r.span }

// enterLocked starts anew in a later term, and tells whether term is the lease's.
func (l *lease) enterLocked(term uint64) bool {
	if term > l.term {
		l.term, l.revoked, l.kept = term, false, make(map[quorate.ReplicaID]reliance)
	}
	return term == l.term
}

// promised notes what a member has answered to a heartbeat of a term. sent was
// read before the heartbeat was on its way.
func (l *lease) promised(term uint64, replica quorate.ReplicaID, sent leaseclock.Moment, span time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.enterLocked(term) {
		return
	}
	promise, before := reliance{sent, leaseSpan(span)}, l.kept[replica]
	if sent.Time.Add(promise.span).After(before.sent.Time.Add(before.span)) {
		l.kept[replica] = promise
	}
}

// revoke gives the lease up for the rest of a term.
func (l *lease) revoke(term uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.enterLocked(term) {
		l.revoked = true
	}
}

// covers tells whether a quorum of voters, self among them if it is one, has
// promised the leader of a term more than is over by now. The caller then still
// has to find itself leading in the term.
func (l *lease) covers(term uint64, servers []server, self quorate.ReplicaID, now leaseclock.Moment) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.term != term || l.revoked {
		return false
	}
	all, bound := 0, 0
	for _, s := range servers {
		if s.suffrage != raft.Voter {
			continue
		}
		all++
		if s.Replica == self || l.kept[s.Replica].lasts(now) {
			bound++
		}
	}
	return bound > all/2
}

// hasLease tells whether nobody else can lead while this replica finds itself
// leading in a term: at the moment of the call, and before that.
func (t *peerTransport) hasLease(term uint64) bool {
	g := t.group
	return g.host.cfg.ReadLease && t.lease.covers(term, g.roster.latest().servers, g.local.Replica, leaseclock.Now())
}
