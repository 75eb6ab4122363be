package raftset

import (
	"slices"

	"github.com/hashicorp/raft"

	"github.com/quorate/quorate"
)

// stalled handles a write of a set's replica that is over its time. A hung disk does not move
// leadership, since heartbeats need none (hashicorp/raft#503). The write may still succeed, so it
// cannot fail either. So the process ends, if that lets the set go on. Otherwise the replica
// serves reads, and rejects proposals until the write returns.
func (h *Host) stalled(set quorate.ReplicaSetID, reason error) {
	g, open := h.Group(set)
	switch replaceable := open && g.othersCanLead(); {
	case open && !g.guard.isStalled(): // the write has returned meanwhile
	case replaceable:
		h.fatal.Do(func() { h.cfg.Fatal(reason) })
	default:
		h.cfg.Logger.Error("disk hangs and no other node can lead, rejecting writes", "err", reason)
	}
}

// othersCanLead asks the other voters, and reports whether a quorum runs without this replica.
// Nodes with a slow disk do not count. Otherwise, a stall of shared storage would end them all.
func (g *Group) othersCanLead() bool {
	servers, cfg := g.roster.latest().servers, &g.host.cfg
	runs, asked := make(chan bool, len(servers)), 0
	for _, s := range servers {
		if s.suffrage != raft.Voter || s.Replica == g.local.Replica {
			continue
		}
		asked++
		cfg.Messenger.Send(s.Node, LaneControl, termsRequest([]seat{{set: g.set, replica: s.Replica}}), cfg.HeartbeatTimeout, func(answer []byte, err error) {
			m, refused := openReply(answer)
			runs <- err == nil && refused == nil && len(m.terms) == 1 && m.terms[0] > 0 && !m.slowDisk
		})
	}
	needed := voters(servers)/2 + 1
	for ; needed > 0 && asked >= needed; asked-- {
		select {
		case <-g.stopped:
			return false
		case yes := <-runs:
			if yes {
				needed--
			}
		}
	}
	return needed == 0
}

// Stalled returns the sets whose replicas have a write that is stuck for HostConfig.StallAfter
// or longer, in order.
func (h *Host) Stalled() (sets []quorate.ReplicaSetID) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for set, g := range h.groups {
		if g != nil && g.guard.isStalled() {
			sets = append(sets, set)
		}
	}
	slices.Sort(sets)
	return sets
}
