package raftset

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"github.com/quorate/quorate"
)

// TransferLeadership hands leadership to another voter. That voter must have
// answered lately and lack almost nothing of the log. During the transfer,
// proposals wait, and so do confirmed reads that need one, so that the next
// leader starts with the whole log. If the transfer fails they continue.
// Otherwise they are refused with the new leader's name.
//
// It returns nil when the other replica leads. Errors are of kind Unavailable,
// or Invalid if the target is no other voter. Leadership has then not moved, or
// has moved to a third replica. Until the target is told to run for leader, ctx
// ends the transfer. After that it takes two heartbeat timeouts at most.
func (g *Group) TransferLeadership(ctx context.Context, to quorate.ReplicaID) error {
	if err := g.takeTurn(ctx); err != nil {
		return fmt.Errorf("transfer leadership: %w", err)
	}
	defer g.endTurn()
	err := g.handOver(ctx, to)
	outcome := "done"
	if err != nil {
		outcome = "failed"
		err = fmt.Errorf("transfer leadership: %w", err)
	}
	g.host.metrics.transfers.WithLabelValues(outcome).Inc()
	return err
}

func (g *Group) handOver(ctx context.Context, to quorate.ReplicaID) error {
	term, leader := g.Leadership()
	if !leader {
		return g.refusal()
	}
	base, err := g.awaitCommitted(ctx, term)
	if err != nil {
		return err
	}
	target, ok := find(base.servers, to)
	if !ok || target.suffrage != raft.Voter || to == g.local.Replica {
		return quorate.Errorf(quorate.Invalid, "replica %d is not another voter of set %d", to, g.set)
	}
	if err := g.checkFit(target.Member); err != nil {
		return err
	}
	if !g.MayLead(to) {
		return quorate.Errorf(quorate.Unavailable, "set %d: %s may not lead, because its links to a majority are broken", g.set, target.Member)
	}
	release, err := g.proposer.hold(ctx)
	if err != nil {
		return err
	}
	defer release()
	timeout := g.host.cfg.HeartbeatTimeout
	if g.host.isImpaired(g.local.Node) {
		timeout += g.host.cfg.StallAfter // the entries in flight wait for this node's own disk
	}
	waiting, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if err := g.awaitSame(waiting, term, to); err != nil {
		return err
	}
	// The library's own handover can go on for ever, taking no entries
	// (hashicorp/raft#696). All that it does beyond this call is done above.
	told := g.transport.TimeoutNow(target.serverID(), target.address(), new(raft.TimeoutNowRequest), new(raft.TimeoutNowResponse))
	return g.awaitSuccessor(term, target.Member, told)
}

// awaitSame waits until all that was proposed has been answered and the target
// has the whole log.
func (g *Group) awaitSame(ctx context.Context, term uint64, to quorate.ReplicaID) error {
	for {
		news := g.news.wait()
		if now, leader := g.Leadership(); !leader || now != term {
			return g.refusal()
		}
		lag, _, ok := g.Lag(to)
		if ok && lag == 0 && g.proposer.flights.empty() {
			return nil
		}
		select {
		case <-news:
		case <-ctx.Done():
			return quorate.Errorf(quorate.Unavailable, "set %d: replica %d did not catch up: %w", g.set, to, ctx.Err())
		case <-g.guard.halted:
			return g.refusal()
		}
	}
}

var errNotElected = errors.New("it was not elected")

// awaitSuccessor waits until leadership has moved, or an election would have been
// over. The member may have been told even if told, the answer, is an error.
func (g *Group) awaitSuccessor(term uint64, target Member, told error) error {
	timeout := g.host.cfg.HeartbeatTimeout
	patience := time.NewTimer(timeout)
	defer patience.Stop()
	tick := time.NewTicker(timeout / 20)
	defer tick.Stop()
	for {
		news := g.news.wait()
		now, leader := g.Leadership()
		moved := !leader || now != term
		if next := g.leader(); moved && next.Replica != 0 {
			if next == target {
				return nil
			}
			return notLeader(g.set, next)
		}
		select {
		case <-news:
		case <-tick.C:
		case <-patience.C:
			if moved {
				return notLeader(g.set, Member{})
			}
			if told == nil {
				told = errNotElected
			}
			return quorate.Errorf(quorate.Unavailable, "set %d: %s did not take leadership within %v: %w", g.set, target, timeout, told)
		case <-g.guard.halted:
			return g.refusal()
		}
	}
}
