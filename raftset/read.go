package raftset

import (
	"context"

	"github.com/quorate/quorate"
)

// ConfirmRead returns nil when a read of the local state machine is
// linearizable: the read sees every write that was acknowledged before
// ConfirmRead began. It returns the term in which this replica led. Errors are
// those of Propose.
//
// A caller whose reads must never go back checks after its read that the replica
// is still in that term. Otherwise it may have seen an entry that a later leader
// has committed, and does not show yet.
//
// The steps must come in this order (PROTOCOL 24). First, an entry of this term
// has been applied, which brings everything that earlier leaders acknowledged.
// Then a quorum answers a message that was sent after the call began, or its
// promises last at a later moment. Only then is leadership checked, since a
// leader that stepped down may have voted for another since. With one voter
// there is no quorum round. With more, the transport shares a round among all
// reads that wait.
func (g *Group) ConfirmRead(ctx context.Context) (uint64, error) {
	term, leader := g.Leadership()
	if !leader {
		return 0, g.refusal()
	}
	if err := g.gate.mayLead(); err != nil {
		return 0, err
	}
	if g.machine.term.Load() < term {
		// Once a term and group: nothing of this term was applied yet.
		if _, err := g.proposer.propose(ctx, anyTerm, kindFence, nil); err != nil {
			return 0, err
		}
	}
	var committed uint64
	if g.followersRead.Load() {
		// A follower may have applied an entry sooner than this replica, and shown it to a reader.
		committed = g.raft.CommitIndex()
	}
	if err := g.transport.confirmQuorum(ctx, term); err != nil {
		return 0, err
	}
	if err := g.awaitAsLeader(ctx, term, committed); err != nil {
		return 0, err
	}
	return term, nil
}

// awaitAsLeader returns nil if the replica still leads in a term, and has applied an index.
func (g *Group) awaitAsLeader(ctx context.Context, term, index uint64) error {
	for news := (<-chan struct{})(nil); ; news = g.news.wait() {
		applied := g.machine.hasApplied(position{index: index})
		switch now, leader := g.Leadership(); {
		case !leader || now != term:
			return g.refusal()
		case applied:
			return nil
		case news == nil: // most reads never ask for news
			continue
		}
		select {
		case <-news:
		case <-g.guard.halted:
		case <-ctx.Done():
			return quorate.Errorf(quorate.Unavailable, "set %d: waiting for entry %d to be applied: %w", g.set, index, ctx.Err())
		}
	}
}
