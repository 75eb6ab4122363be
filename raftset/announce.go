package raftset

import (
	"github.com/hashicorp/raft"

	"github.com/quorate/quorate"
)

// announce tells the other members of the metadata group that an entry of this leader is
// committed. The library says so with the next entry, or up to a second later. Requests at
// other nodes wait for that, because a node reads the metadata from its own replica. Nobody
// waits for the followers of other sets.
func (g *Group) announce(entry *raft.Log) {
	if g.set != quorate.MetaReplicaSet {
		return
	}
	if term, leads := g.leadership(); leads && term == entry.Term && g.gate.isOpen() {
		g.transport.sendCommit(position{term: term, index: entry.Index})
	}
}

// sendCommit implements transport. It sends what the library's empty append would be. A
// member that lags rejects it. The answers do not matter: the library repeats it.
func (t *peerTransport) sendCommit(entry position) {
	g := t.group
	args := raft.AppendEntriesRequest{Term: entry.term, PrevLogEntry: entry.index, PrevLogTerm: entry.term, LeaderCommitIndex: entry.index}
	for _, s := range g.roster.latest().servers {
		if s.Replica == g.local.Replica || t.over() != nil {
			continue
		}
		if l, err := t.appendLetter(s.serverID(), &args); err == nil {
			t.messenger.Send(s.Node, l.lane, l.message, l.timeout, func([]byte, error) {})
		}
	}
}
