package placement

import (
	"cmp"
	"slices"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/metasvc/clusterstate"
)

// Target returns the best node for a new replica of a set, without regard to limits, and whether
// there is one. The replica replaces the member leaves, which is zero if it is added.
func (c *Cluster) Target(set *clusterstate.ReplicaSet, leaves clusterstate.Member) (quorate.NodeID, bool) {
	to := c.bestTarget(newMove(set, leaves, Repair, ""), c.loadAround(set), func(*node) bool { return false })
	if to == nil {
		return quorate.NodeID{}, false
	}
	return to.ID, true
}

// bestTarget chooses the node for the new replica of a move, or nil if there is none. It may return
// a busy node: to wait for the right zone is cheaper than to move the replica twice.
func (c *Cluster) bestTarget(m Move, load *tally, busy func(*node) bool) *node {
	members := c.appendNodes(nil, m.set.Members)
	targets := filter(c.holdersOf(c.policyOf(m.set)), func(n *node) bool { return c.takes(n, m, members) && (!n.held || !m.Reason.optional()) })
	if len(targets) == 0 {
		return nil
	}
	staying := filter(members, func(n *node) bool { return n.ID != m.From })
	return slices.MinFunc(targets, func(a, b *node) int {
		return cmp.Or(compareZones(staying, a, b), falseFirst(a.held, b.held), falseFirst(busy(a), busy(b)), load.compareShare(a, b))
	})
}

// hasTarget reports whether some node could take the new replica of a move, now or after its hold-down.
func (c *Cluster) hasTarget(m Move) bool {
	members := c.appendNodes(nil, m.set.Members)
	return slices.ContainsFunc(c.holdersOf(c.policyOf(m.set)), func(n *node) bool { return c.takes(n, m, members) })
}

// takes reports whether a node could take the new replica of a move. members are the set's nodes.
func (c *Cluster) takes(n *node, m Move, members []*node) bool {
	if n.Absent || n.cutOff() || n.Lost != "" || n.Space > Ample || slices.Contains(members, n) {
		return false
	}
	// A file must not fill its new node, or it would have to move again.
	fits := n.Free == 0 || n.Free >= 2*m.Bytes
	if m.Reason.optional() && (!n.Up || !fits || !allows(m.Reason, m.set, members, c.byID[m.From], n.Zone)) {
		return false
	}
	return c.in.State.CheckJoins(m.set, n.ID) == nil
}

// allows reports whether a member may move to a zone for an optional reason.
func allows(reason Reason, set *clusterstate.ReplicaSet, members []*node, from *node, zone string) bool {
	if reason == Zones {
		return zoneGain(members, from, zone) > 0
	}
	rejectsWrites := set.Sealed == nil && count(members, func(n *node) bool { return n.Space >= Full }) > len(members)/2
	return rejectsWrites || zoneGain(members, from, zone) >= 0
}

// rebuildable reports whether the lost replica of a repair can be created again on its own node.
func (c *Cluster) rebuildable(m Move) bool {
	on := c.byID[m.From]
	lost, _ := m.lostIn.MemberOn(on.ID)
	return !on.Absent && !on.cutOff() && on.Lost == "" && on.Space == Ample && on.serves(c.policyOf(m.set)) && c.in.Health(m.lostIn).CanRemove(lost.Replica)
}
