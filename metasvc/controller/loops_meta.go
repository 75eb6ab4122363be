package controller

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/metasvc/clusterstate"
)

const (
	// metaVoters and metaVotersMost are the intended numbers of voters in the
	// metadata group. The second applies if there are enough nodes for it.
	metaVoters     = 3
	metaVotersMost = 5
	// learnedEntries is how many entries a learner may be behind when it is
	// promoted.
	learnedEntries = 128
	// learnedContact is how old its last answer may be then.
	learnedContact = 5 * time.Second
)

// MetaGroup is the metadata group as the leader's replica sees it. Its changes are
// idempotent, and return when the group has committed them.
type MetaGroup interface {
	Voters() []clusterstate.Member
	Learners() []clusterstate.Member
	AddLearner(ctx context.Context, m clusterstate.Member) error
	Promote(ctx context.Context, replica quorate.ReplicaID) error
	Remove(ctx context.Context, replica quorate.ReplicaID) error
	// Lag returns how many entries a member is behind, and when it last answered.
	Lag(replica quorate.ReplicaID) (entries uint64, contact time.Time, ok bool)
}

// planMeta grows the metadata group to its intended size, and replaces members that
// are lost or leaving, one change at a time. The group's own configuration is the
// truth. planMeta copies it into the cluster's record.
func planMeta(cfg Config, v view) ([]Action, error) {
	group, c := cfg.MetaGroup, v.state.Cluster
	if group == nil || c == nil {
		return nil, nil
	}
	voters := byReplica(group.Voters())
	if len(voters) == 0 {
		return nil, nil // this node does not know the configuration yet
	}
	if !slices.Equal(voters, c.Meta) {
		return one(action(LoopMeta, fmt.Sprintf("record the metadata group's voters, %d of them", len(voters)), clusterstate.RecordMeta{Voters: voters, Term: v.term})), nil
	}
	learners := group.Learners()
	joining := c.MetaJoining
	for _, l := range learners {
		if joining == nil || l.Replica != joining.Replica {
			return one(onGroup(fmt.Sprintf("remove replica %d, which nobody wants in the metadata group", l.Replica),
				func(ctx context.Context) error { return group.Remove(ctx, l.Replica) })), nil
		}
	}
	if joining != nil {
		return v.joinMeta(cfg, *joining, len(learners) > 0), nil
	}
	return v.resizeMeta(cfg, voters)
}

// joinMeta takes the next step for the replica that is joining.
func (v view) joinMeta(cfg Config, joining clusterstate.Member, learns bool) []Action {
	group := cfg.MetaGroup
	if node := v.state.Nodes[joining.Node]; node.State != clusterstate.NodeActive || v.gone(cfg, joining.Node) != "" {
		if learns {
			return one(onGroup(fmt.Sprintf("remove replica %d from the metadata group: its node %s is %s or silent", joining.Replica, joining.Node, node.State),
				func(ctx context.Context) error { return group.Remove(ctx, joining.Replica) }))
		}
		return one(action(LoopMeta, fmt.Sprintf("give up replica %d of the metadata group", joining.Replica), clusterstate.GiveUpMeta{Replica: joining.Replica, Term: v.term}))
	}
	if !learns {
		return one(onGroup(fmt.Sprintf("add replica %d on node %s to the metadata group as a learner", joining.Replica, joining.Node),
			func(ctx context.Context) error { return group.AddLearner(ctx, joining) }))
	}
	entries, contact, ok := group.Lag(joining.Replica)
	if !ok || entries > learnedEntries || v.now.Sub(contact) > learnedContact {
		return nil
	}
	return one(onGroup(fmt.Sprintf("make replica %d on node %s a voter of the metadata group", joining.Replica, joining.Node),
		func(ctx context.Context) error { return group.Promote(ctx, joining.Replica) }))
}

// resizeMeta begins the next change of the group, if one is needed.
func (v view) resizeMeta(cfg Config, voters []clusterstate.Member) ([]Action, error) {
	free := v.metaCandidates()
	want := metaVoters
	var leaving, draining []clusterstate.Member
	well := make(map[quorate.ReplicaID]bool)
	for _, m := range voters {
		node := v.state.Nodes[m.Node]
		_, broken := v.sick[m]
		well[m.Replica] = node != nil && !v.absent(m.Node) && !broken
		switch {
		case broken || node == nil || node.Roles&clusterstate.RoleMeta == 0 || v.gone(cfg, m.Node) != "":
			leaving = append(leaving, m)
		case node.State == clusterstate.NodeActive:
		case v.hasReplicas(m.Node):
			draining = append(draining, m)
		default:
			leaving = append(leaving, m)
		}
	}
	// Of the members that may leave, those that are not healthy go first.
	wellLast := func(a, b clusterstate.Member) int {
		switch {
		case well[a.Replica] == well[b.Replica]:
			return 0
		case well[b.Replica]:
			return -1
		}
		return 1
	}
	slices.SortStableFunc(draining, wellLast)
	if staying := len(voters) - len(leaving); staying+len(free) >= metaVotersMost {
		want = metaVotersMost
	}
	// A drain may never finish, for example if no other node can take the node's
	// replicas. Until it finishes, the node stays a voter, unless it is replaced.
	active := len(voters) - len(leaving) - len(draining)
	replaced := min(max(active+len(draining)-want, 0), len(draining))
	leaving = append(leaving, draining[:replaced]...)
	slices.SortStableFunc(leaving, wellLast)
	switch {
	case active < want && len(free) > 0:
		to := free[0]
		return one(action(LoopMeta, fmt.Sprintf("have node %s join the metadata group", to.ID), clusterstate.JoinMeta{Node: to.ID, Term: v.term})), nil
	case len(leaving) == 0:
		return nil, nil
	}
	m := leaving[0]
	others := 0
	for _, other := range voters {
		if other != m && well[other.Replica] {
			others++
		}
	}
	if others <= (len(voters)-1)/2 {
		return nil, fmt.Errorf("replica %d of the metadata group on node %s is to leave, and the %d of %d others that are well are no majority", m.Replica, m.Node, others, len(voters)-1)
	}
	return one(onGroup(fmt.Sprintf("remove replica %d on node %s from the metadata group: it is broken, or its node leaves or is silent", m.Replica, m.Node),
		func(ctx context.Context) error { return cfg.MetaGroup.Remove(ctx, m.Replica) })), nil
}

// hasReplicas reports whether a node has a replica of a set, or is getting one.
func (v view) hasReplicas(node quorate.NodeID) bool {
	for _, set := range v.state.Sets {
		add, _, _ := set.MemberChange()
		if _, member := set.MemberOn(node); set.State != clusterstate.ReplicaSetDropping && (member || add.Node == node) {
			return true
		}
	}
	return false
}

// metaCandidates returns the nodes that may join the metadata group, the best
// first. Nodes in the zones with the fewest members come first, then the order of
// admission counts.
func (v view) metaCandidates() (list []*clusterstate.Node) {
	zones := make(map[string]int)
	for _, m := range v.state.Cluster.Meta {
		if n := v.state.Nodes[m.Node]; n != nil {
			zones[n.Zone]++
		}
	}
	for _, n := range v.state.NodesByNumber() {
		if _, member := v.state.Cluster.Replica(n.ID); !member && n.State == clusterstate.NodeActive && n.Roles&clusterstate.RoleMeta != 0 && !v.absent(n.ID) && v.heardOf(n.ID) {
			list = append(list, n)
		}
	}
	slices.SortStableFunc(list, func(a, b *clusterstate.Node) int { return cmp.Compare(zones[a.Zone], zones[b.Zone]) })
	return list
}

// heardOf reports whether a node has sent a heartbeat since this node began to
// lead.
func (v view) heardOf(node quorate.NodeID) bool {
	_, heard := v.beatOf(node)
	return heard || node == v.self
}

func byReplica(members []clusterstate.Member) []clusterstate.Member {
	return slices.SortedFunc(slices.Values(members), func(a, b clusterstate.Member) int { return cmp.Compare(a.Replica, b.Replica) })
}

func onGroup(why string, do func(context.Context) error) Action {
	return Action{Loop: LoopMeta, Why: why, do: do}
}

func one(a Action) []Action { return []Action{a} }
