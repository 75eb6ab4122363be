package raftset

import (
	"context"
	"slices"
	"time"

	"github.com/hashicorp/raft"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorate/quorate"
)

const (
	// answerShare is the part of a heartbeat timeout for which ConfirmReads waits for other nodes.
	// A leader that takes longer is no quicker by another way, but may be about to be replaced.
	answerShare = 4
	// applyPatience is how long ConfirmReads then waits for the replicas to apply their read
	// indexes. That is enough for an fsync and an entry.
	applyPatience = 10 * time.Millisecond
	// lagPause is for how long a replica that was too slow is not tried again.
	lagPause = 250 * time.Millisecond
)

// ConfirmReads confirms reads of several replicas of one host, whether they lead or follow. It
// returns the term of each confirmation, which means the same as that of ConfirmRead, or 0. All of
// them together take one round trip and no goroutine (PROTOCOL 24).
//
// It gives up early, and names no reason: the caller then asks the set's leader for ConfirmRead. A
// replica that has cost a wait in vain gets 0 at once for a while.
func ConfirmReads(ctx context.Context, groups []*Group) (terms []uint64) {
	terms = make([]uint64, len(groups))
	if len(groups) == 0 {
		return terms
	}
	host, reads := groups[0].host, make([]indexedRead, len(groups))
	questions := make([]question, 0, 2*len(groups))
	for i, g := range groups {
		questions = reads[i].begin(g, i, questions)
	}
	wait := patience{span: host.cfg.HeartbeatTimeout / answerShare}
	defer wait.stop()
	for ballots := host.rounds.ask(questions); slices.ContainsFunc(reads, indexedRead.awaitsBallots); {
		b, ok := await(ctx, &wait, ballots)
		if !ok {
			break
		}
		reads[b.read].count(b)
	}
	wait.stop()
	wait = patience{span: applyPatience}
	for i := range reads {
		if reads[i].finish(ctx, &wait) {
			terms[i] = reads[i].term
		}
	}
	return terms
}

// indexedRead is the read of one replica in ConfirmReads.
type indexedRead struct {
	group *Group // nil if the read was not begun
	term  uint64
	leads bool
	// configuration is the index of the committed configuration whose voters count.
	configuration uint64
	// index is the leader's read index, or 0 until it is known.
	index uint64
	// missing is how many more voters must be in the term, and open how many may still say so.
	missing, open int
	// counter counts a leader's own read. That of a follower is counted where it gets its index.
	counter prometheus.Counter
}

// begin appends the questions of a read. The replica counts itself as a voter that is in the term.
func (r *indexedRead) begin(g *Group, number int, questions []question) []question {
	term, leads := g.Leadership()
	members, committed := g.roster.both()
	self, member := find(members.servers, g.local.Replica)
	if !committed || !member || self.suffrage != raft.Voter || !g.takesPart() || g.isPausedForReads() {
		return questions
	}
	*r = indexedRead{term: term, leads: leads, configuration: members.index, missing: voters(members.servers) / 2}
	leader := g.local
	if leads {
		if r.index = g.readIndex(term); r.index == 0 {
			return questions
		}
		if g.transport.hasLease(term) {
			r.missing, r.counter = 0, g.host.metrics.byLease
		} else if r.missing > 0 {
			r.counter = g.host.metrics.byRound
		}
	} else if leader = g.leader(); leader.Replica == 0 {
		return questions
	}
	for _, s := range members.servers {
		q := question{node: s.Node, seat: seat{set: g.set, replica: s.Replica}, term: term, read: number}
		switch {
		case s.suffrage != raft.Voter, s.Replica == self.Replica:
			continue
		case s.Replica == leader.Replica:
			q.follower = self.Replica
		case r.missing == 0, r.missing == 1 && !leads: // the leader's answer completes the majority
			continue
		}
		questions = append(questions, q)
		r.open++
	}
	r.group = g
	return questions
}

// isAgreed reports whether a majority is in the term, and its leader has given a read index.
func (r indexedRead) isAgreed() bool { return r.index != 0 && r.missing <= 0 }

func (r indexedRead) awaitsBallots() bool { return !r.isAgreed() && r.open >= max(r.missing, 1) }

func (r *indexedRead) count(b ballot) {
	r.open--
	if b.agrees {
		r.missing--
		r.index = max(r.index, b.readIndex)
	}
}

// finish waits until the replica has applied the read index, and reports whether the read is confirmed.
func (r *indexedRead) finish(ctx context.Context, wait *patience) bool {
	g := r.group
	switch {
	case g == nil:
		return false
	case !r.isAgreed():
		g.pauseReads(ctx, g.host.cfg.HeartbeatTimeout, 0)
		return false
	case !r.awaitApplied(ctx, wait):
		g.pauseReads(ctx, lagPause, r.index)
		return false
	}
	// The replica has the log up to the read index now, so it knows whether it has counted the right voters.
	term, leads := g.Leadership()
	if term != r.term || leads != r.leads || g.roster.latest().index != r.configuration || !g.takesPart() {
		return false
	}
	if r.counter != nil {
		r.counter.Inc()
	}
	return true
}

func (r *indexedRead) awaitApplied(ctx context.Context, wait *patience) bool {
	g, entry := r.group, position{term: r.term, index: r.index}
	for waits := true; waits && !g.machine.hasApplied(entry); {
		if news := g.news.wait(); !g.machine.hasApplied(entry) {
			_, waits = await(ctx, wait, news)
		}
	}
	return g.machine.hasApplied(entry)
}

// readPause keeps ConfirmReads from a replica until a time, and until it has applied an index.
type readPause struct {
	until time.Time
	index uint64
}

// pauseReads begins a pause, unless the reader has given up by itself.
func (g *Group) pauseReads(ctx context.Context, span time.Duration, index uint64) {
	if ctx.Err() == nil {
		g.readPause.Store(&readPause{until: time.Now().Add(span), index: index})
		g.host.metrics.readFallbacks.Inc()
	}
}

func (g *Group) isPausedForReads() bool {
	p := g.readPause.Load()
	return p != nil && (!g.machine.hasApplied(position{index: p.index}) || time.Now().Before(p.until))
}

// readIndex returns the commit index if the replica leads in a term and has applied an entry of it.
// The entry at that index is then of the term too. Otherwise it returns 0.
func (g *Group) readIndex(term uint64) uint64 {
	if g.machine.term.Load() != term {
		return 0
	}
	index := g.raft.CommitIndex()
	if now, leads := g.Leadership(); !leads || now != term {
		return 0
	}
	return index
}

// readIndexes answers the seats of a round that ask for one, given the terms of all. It returns nil
// if none asks.
func (h *Host) readIndexes(from quorate.NodeID, seats []seat, terms []uint64) (indexes []uint64) {
	for i, s := range seats {
		if s.follower == 0 {
			continue
		}
		if indexes == nil {
			indexes = make([]uint64, len(seats))
		}
		if g, ok := h.Group(s.set); ok && terms[i] != 0 {
			indexes[i] = g.giveReadIndex(Member{Node: from, Replica: s.follower}, terms[i])
		}
	}
	return indexes
}

// giveReadIndex returns a read index for a follower, or 0. It also tells the follower that this index
// is committed, which the library would do only with the next entry, or up to a second later.
func (g *Group) giveReadIndex(to Member, term uint64) uint64 {
	s, member := find(g.roster.latest().servers, to.Replica)
	index := g.readIndex(term)
	if !member || s.Node != to.Node || index == 0 {
		return 0
	}
	g.followersRead.Store(true)
	g.transport.sendCommit(position{term: term, index: index})
	g.host.metrics.byReadIndex.Inc()
	return index
}
