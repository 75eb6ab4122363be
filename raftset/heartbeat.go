package raftset

import (
	"time"

	"github.com/hashicorp/raft"
)

// maxBypass is the time after which the library sees a heartbeat again. Its timer is only set far
// ahead, so the follower of a set that waits days for its first write would run for leader.
const maxBypass = time.Minute

// isHeartbeat reports whether a request is a heartbeat, which may ask for a promise.
func (r *request) isHeartbeat() bool {
	return (r.kind == askAppend || r.kind == askPromise) && len(r.entries) == 0 && r.index == 0 && r.commitIndex == 0
}

// answerHeartbeat answers a heartbeat without the library, if the library would only note its
// time: the replica already follows the sender in that term. Otherwise it returns nil.
//
// The inbox must be empty, and its lock keeps it so. Then no vote is under way, and the main loop
// does not wait for the disk. So a stalled replica answers no heartbeat.
func (b *inbox) answerHeartbeat(in inbound) *heartbeatAnswer {
	g := b.transport.group
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.handling || len(b.waiting) > 0 || in.sender != b.sender || !g.gate.isOpen() || time.Since(g.raft.LastContact()) > maxBypass {
		return nil
	}
	// The promise comes before the check of the state. The library may begin to run for leader at
	// any time, and then either the check fails or the promise holds back its requests for votes.
	var span time.Duration
	if in.kind == askPromise {
		span = b.transport.keepPromise(in.sender, in.term)
	}
	if g.raft.State() != raft.Follower || g.raft.CurrentTerm() != in.term {
		return nil
	}
	if _, leader := g.raft.LeaderWithID(); string(leader) != string(b.header.ID) {
		return nil
	}
	g.pace.noteHeartbeat(time.Now())
	return &heartbeatAnswer{
		AppendEntriesResponse: raft.AppendEntriesResponse{Term: in.term, LastLog: g.raft.LastIndex(), Success: true},
		span:                  span, committed: g.raft.CommitIndex(),
	}
}

// takeHeartbeat answers a heartbeat at once, or else queues it for the library.
func (b *inbox) takeHeartbeat(in inbound) error {
	answer := b.answerHeartbeat(in)
	if answer == nil {
		return b.take(in)
	}
	encoded, err := reply(answer)
	if err != nil {
		return err
	}
	if err := b.transport.over(); err != nil {
		return err
	}
	in.answer(encoded)
	return nil
}
