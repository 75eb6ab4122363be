package controller

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/cluster/health"
	"github.com/quorate/quorate/metasvc/clusterstate"
)

// moves applies the limits for loops that change members: how many sets may change
// at once, how many replicas may join on one node, and which nodes may take them.
// It counts the changes in progress in the state, so two loops, or two leaders,
// share one budget.
type moves struct {
	v    view
	fit  fitness
	left int // how many more sets may begin to change
	// perNode is how many replicas may join on a node at once. joining is how many
	// are joining now.
	perNode int
	joining map[quorate.NodeID]int
	// load is the number of replicas on each node. It is nil until it is needed.
	load map[quorate.NodeID]int
	// holders are the candidates of the policies for which they were needed.
	holders map[quorate.PolicyID][]*candidate
	// gone says for each node whose replicas must be replaced why that is so.
	gone map[quorate.NodeID]string
	// waiting are the sets that need a replica which no node can take. lost are the
	// sets whose members can no longer be changed.
	waiting, lost []quorate.ReplicaSetID
}

func newMoves(cfg Config, v view) *moves {
	m := &moves{v: v, fit: v.fitness(), left: cfg.MaxMoves, perNode: cfg.MaxMovesPerNode, joining: make(map[quorate.NodeID]int)}
	m.gone = make(map[quorate.NodeID]string)
	for id := range v.state.Nodes {
		if why := v.gone(cfg, id); why != "" {
			m.gone[id] = why
		}
	}
	for _, set := range v.moving() {
		if !v.health(set).CanCopy() {
			continue // a change that cannot proceed must not block others
		}
		m.left--
		if add, _, _ := set.MemberChange(); add.Replica != 0 {
			m.joining[add.Node]++
		}
	}
	return m
}

// movable reports whether a set's members may change now.
func (m *moves) movable(set *clusterstate.ReplicaSet) bool { return m.v.state.CheckMovable(set) == nil }

// condition returns what the heartbeats say about a member.
func (v view) condition(set *clusterstate.ReplicaSet, member clusterstate.Member) health.Condition {
	switch {
	case v.removed(member.Node) || v.succeeded[member.Node]:
		return health.Lost
	case v.absent(member.Node):
		return health.Silent
	case v.sick[member] != "" || !set.HasFormed(member.Replica):
		return health.Broken
	}
	return health.Healthy
}

// health returns the health of a set by the heartbeats.
func (v view) health(set *clusterstate.ReplicaSet) health.Set {
	return health.Of(set, func(member clusterstate.Member) health.Condition { return v.condition(set, member) })
}

// candidates returns the nodes that may have replicas of a set's policy. The caller must not change
// them. A lost node has thousands of sets, so they are listed once.
func (m *moves) candidates(set *clusterstate.ReplicaSet) []*candidate {
	policy := m.v.state.Buckets[set.Bucket].Policy
	list, known := m.holders[policy]
	if !known {
		if m.holders == nil {
			m.holders = make(map[quorate.PolicyID][]*candidate)
		}
		list = candidates(m.v.state, m.v.state.Policies[policy], m.fit)
		m.holders[policy] = list
	}
	return list
}

// holds reports whether a node may have replicas of a set's policy.
func (m *moves) holds(set *clusterstate.ReplicaSet, node quorate.NodeID) bool {
	return slices.ContainsFunc(m.candidates(set), func(c *candidate) bool { return c.node.ID == node })
}

// replace moves a member's replica to another node, if the budget allows it and a
// node can take it.
func (m *moves) replace(loop, why string, set *clusterstate.ReplicaSet, member clusterstate.Member) (Action, bool) {
	if m.left <= 0 || !m.movable(set) {
		return Action{}, false
	}
	to, possible := m.target(set, member)
	if !possible {
		m.waiting = append(m.waiting, set.ID)
	}
	if to == (quorate.NodeID{}) {
		return Action{}, false
	}
	return m.begin(loop, fmt.Sprintf("move replica %d of set %d from node %s to %s: %s", member.Replica, set.ID, member.Node, to, why), set, to, member.Replica), true
}

func (m *moves) begin(loop, why string, set *clusterstate.ReplicaSet, add quorate.NodeID, remove quorate.ReplicaID) Action {
	m.left--
	if add != (quorate.NodeID{}) {
		m.joining[add]++
		if m.load != nil {
			m.load[add]++
		}
	}
	return action(loop, why, clusterstate.BeginMembers{Set: set.ID, Term: m.v.term, Add: add, Remove: remove, Well: m.v.well(set)})
}

// target chooses the node for the replacement of a member. It uses the rules of
// place, but never chooses a node that is short of space. It prefers the zones with
// the fewest other members, and then the node with the fewest replicas for its free
// space.
//
// If too many replicas are already joining on all nodes of the best zones, target
// returns no node for now: a worse zone would be permanent. possible reports
// whether there is any suitable node at all.
func (m *moves) target(set *clusterstate.ReplicaSet, leaves clusterstate.Member) (to quorate.NodeID, possible bool) {
	zones := make(map[string]int)
	for _, member := range set.Members {
		if node := m.v.state.Nodes[member.Node]; member != leaves && node != nil {
			zones[node.Zone]++
		}
	}
	list := slices.DeleteFunc(slices.Clone(m.candidates(set)), func(c *candidate) bool {
		return c.space > SpaceAmple || m.v.state.CheckJoins(set, c.node.ID) != nil
	})
	if len(list) == 0 {
		return quorate.NodeID{}, false
	}
	if m.load == nil {
		m.load, _ = load(m.v.state)
	}
	best := slices.MinFunc(list, func(a, b *candidate) int {
		busy := func(c *candidate) int { return min(m.joining[c.node.ID]/m.perNode, 1) }
		return cmp.Or(
			cmp.Compare(zones[a.node.Zone], zones[b.node.Zone]),
			cmp.Compare(busy(a), busy(b)),
			cmp.Compare((m.load[a.node.ID]+1)*b.weight, (m.load[b.node.ID]+1)*a.weight),
			cmp.Compare(a.node.Number, b.node.Number),
		)
	})
	if m.joining[best.node.ID] >= m.perNode {
		return quorate.NodeID{}, true
	}
	return best.node.ID, true
}

// failure returns an error about sets that could not be repaired. Its text stays
// the same while the sets are the same.
func (m *moves) failure() error {
	var failed error
	if len(m.lost) > 0 {
		failed = errors.Join(failed, fmt.Errorf("sets %s have lost too many replicas to be repaired", some(m.lost)))
	}
	if len(m.waiting) > 0 {
		failed = errors.Join(failed, fmt.Errorf("sets %s wait for a node that can take a replica", some(m.waiting)))
	}
	return failed
}

// some prints the first sets of a long list.
func some(sets []quorate.ReplicaSetID) string {
	const most = 8
	sets = slices.Compact(slices.Sorted(slices.Values(sets)))
	if len(sets) <= most {
		return fmt.Sprint(sets)
	}
	return fmt.Sprintf("%v and %d more", sets[:most], len(sets)-most)
}
