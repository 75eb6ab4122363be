package links

import (
	"hash/maphash"
	"slices"

	"github.com/quorate/quorate"
)

// Row has the broken links of one node, by their other end. It is never changed.
type Row map[quorate.NodeID]Fault

// Matrix is what a node knows about the links of its cluster at one moment. It is immutable. A nil
// Matrix says that all links are sound.
type Matrix struct {
	self quorate.NodeID
	// rows has this node and those that it hears of. The links of the others count as sound, because
	// they may be working without this node.
	rows map[quorate.NodeID]Row
}

// sound reports whether nothing is known against the link from one node to another.
func (m *Matrix) sound(from, to quorate.NodeID) bool { return m == nil || m.rows[from][to] == Sound }

// hears reports whether a node is known to run.
func (m *Matrix) hears(node quorate.NodeID) bool {
	_, known := m.rows[node]
	return known
}

// relays reports whether a third node can pass on what one node sends to another.
func (m *Matrix) relays(from, via, to quorate.NodeID) bool {
	return m != nil && via != from && via != to && m.hears(via) && m.sound(from, via) && m.sound(via, to)
}

// relay returns the node through which this one should reach another, or zero if there is none. It keeps
// the current relay if it can. Otherwise it chooses by rendezvous hashing, so that relays share the work.
func (m *Matrix) relay(to, current quorate.NodeID, seed maphash.Seed) (via quorate.NodeID) {
	if m == nil {
		return via
	}
	if m.relays(m.self, current, to) {
		return current
	}
	var best uint64
	for node := range m.rows {
		if rank := maphash.Comparable(seed, [2]quorate.NodeID{node, to}); rank >= best && m.relays(m.self, node, to) {
			via, best = node, rank
		}
	}
	return via
}

// hasRoute reports whether one node reaches another over sound links, directly or through a third.
func (m *Matrix) hasRoute(from, to quorate.NodeID) bool {
	if m.sound(from, to) {
		return true
	}
	for via := range m.rows {
		if m.relays(from, via, to) {
			return true
		}
	}
	return false
}

// Reaches reports whether this node has a route to another.
func (m *Matrix) Reaches(node quorate.NodeID) bool { return m == nil || m.hasRoute(m.self, node) }

// MayLead reports whether a voter's links allow it to lead. running are the nodes of the group's voters, and
// quorum is how many of them commit an entry.
//
// A voter should lead only as one of a quorum whose links are sound in both directions. Any two such quorums
// share a voter, so each of their voters has a route to the leader. If there is no such quorum, nobody is
// better than another, and all may lead.
func (m *Matrix) MayLead(node quorate.NodeID, running []quorate.NodeID, quorum int) bool {
	return m == nil || m.inQuorum(node, running, quorum) || !m.hasClique(running, quorum)
}

// inQuorum reports whether a node is one of a quorum of voters with sound links between all of them.
func (m *Matrix) inQuorum(node quorate.NodeID, voters []quorate.NodeID, quorum int) bool {
	return m.hasClique(m.partners(node, voters), quorum-1)
}

// hasClique reports whether a number of the nodes all have sound links to each other.
func (m *Matrix) hasClique(nodes []quorate.NodeID, size int) bool {
	if size <= 1 {
		return len(nodes) >= size
	}
	for i, node := range nodes {
		if m.inQuorum(node, nodes[i+1:], size) {
			return true
		}
	}
	return false
}

// partners returns the other nodes whose links with a node are sound in both directions.
func (m *Matrix) partners(node quorate.NodeID, nodes []quorate.NodeID) []quorate.NodeID {
	return slices.DeleteFunc(slices.Clone(nodes), func(other quorate.NodeID) bool {
		return other == node || !m.sound(node, other) || !m.sound(other, node)
	})
}

// isGone reports whether a node certainly does not run: its address refuses connections, and this node
// hears of others, of which none reaches it. A node that hears of nobody may be behind a firewall itself.
func (m *Matrix) isGone(node quorate.NodeID) bool {
	if m.rows[m.self][node] != Gone || m.hears(node) || len(m.rows) < 2 {
		return false
	}
	for _, row := range m.rows {
		if row[node] == Sound {
			return false
		}
	}
	return true
}

// Link is a broken link.
type Link struct {
	From, To quorate.NodeID
	Fault    Fault
	// Bypassed means that a third node can carry its traffic.
	Bypassed bool
}

// Links returns this node's broken links, and those of the nodes that it hears but cannot
// reach, since nobody may be able to ask these.
func (m *Matrix) Links() (list []Link) {
	if m == nil {
		return nil
	}
	for from, row := range m.rows {
		if from != m.self && m.Reaches(from) {
			continue
		}
		for to, fault := range row {
			list = append(list, Link{From: from, To: to, Fault: fault, Bypassed: m.hasRoute(from, to)})
		}
	}
	return list
}

// Broken returns this node's own broken links.
func (m *Matrix) Broken() Row {
	if m == nil {
		return nil
	}
	return m.rows[m.self]
}
