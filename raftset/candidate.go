package raftset

import (
	"errors"
	"slices"

	"github.com/hashicorp/raft"
)

// The library consults a replica's own configuration before it votes. That configuration is
// old if the replica has missed changes of members, so a live majority could elect nobody.
// This file takes the configuration out of a vote. DESIGN.md ("Votes after missed changes")
// says why that is safe.

// answerCandidate has the library answer a request for a vote or a pre-vote.
func (b *inbox) answerCandidate(in inbound, header raft.RPCHeader) ([]byte, error) {
	g := b.transport.group
	servers := g.roster.latest().servers
	last := position{term: in.indexTerm, index: in.index}
	if _, known := find(servers, in.sender.Replica); !known && !g.mayElectStranger(last) {
		return nil, refuse(refusedSender)
	}
	if self, ok := find(servers, g.local.Replica); ok && self.suffrage != raft.Voter {
		last = g.asSeenByLearner(last)
	}
	if in.kind == askPreVote {
		if !b.transport.mayVote(in.sender, in.term, false) {
			return reply(&raft.RequestPreVoteResponse{Term: g.raft.CurrentTerm()})
		}
		r := in.preVote()
		r.RPCHeader, r.LastLogTerm, r.LastLogIndex = asVoter(header, servers), last.term, last.index
		return b.feed(raft.RPC{Command: r})
	}
	if !b.transport.mayVote(in.sender, in.term, in.called) {
		return reply(&raft.RequestVoteResponse{Term: g.raft.CurrentTerm()})
	}
	r := in.vote()
	r.RPCHeader, r.LastLogTerm, r.LastLogIndex = asVoter(header, servers), last.term, last.index
	return b.feed(raft.RPC{Command: r})
}

// mayElectStranger reports whether the library may hear a candidate that this replica's
// configuration lacks. The candidate's log ends at last. A member that joined while this
// replica was away has a newer log. A removed member has an older one, and so cannot even
// raise the term. No stranger is heard while the replica has a leader.
func (g *Group) mayElectStranger(last position) bool {
	own, err := g.end()
	return err == nil && last.after(own) && g.leader().Replica == 0
}

// asSeenByLearner returns the end of a candidate's log as a learner shows it to the library.
// A learner cannot run for leader. If it rejected candidates for the uncommitted entries that
// only it has, nobody would be elected. So a log that has all which the learner knows to be
// committed counts as equal to its own.
func (g *Group) asSeenByLearner(last position) position {
	committed := position{index: g.committed()}
	committed.term = g.termAt(committed.index)
	own, err := g.end()
	if err != nil || committed.term == 0 || committed.after(last) || last.after(own) {
		return last
	}
	return own
}

// asVoter gives a candidate's header the ID of some voter, because the library rejects the ID
// of a learner or a stranger. It uses the ID for nothing else: the vote goes to the address.
func asVoter(header raft.RPCHeader, servers []server) raft.RPCHeader {
	if i := slices.IndexFunc(servers, func(s server) bool { return s.suffrage == raft.Voter }); i >= 0 {
		header.ID = []byte(servers[i].serverID())
	}
	return header
}

var errRemoved = errors.New("a member is not sent its own removal")

// checkRemoval keeps the entry that removes a member from that member. The library would send
// it as a farewell. If the leader died then, the member would have the longest log, so it
// would vote for nobody. And it would not run either, as it is no voter by that log.
func (g *Group) checkRemoval(to raft.ServerID, entries []*raft.Log) error {
	if !slices.ContainsFunc(entries, func(l *raft.Log) bool { return l.Type == raft.LogConfiguration }) ||
		slices.ContainsFunc(g.roster.latest().servers, func(s server) bool { return s.serverID() == to }) {
		return nil
	}
	return errRemoved
}
