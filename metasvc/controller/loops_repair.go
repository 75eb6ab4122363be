package controller

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/cluster/health"
	"github.com/quorate/quorate/metasvc/clusterstate"
)

// planRepair replaces lost replicas. A replica is lost if its node has been silent
// for too long or reports it as broken, or if it did not form in time.
//   - Sets that can lose the fewest further replicas come first.
//   - If no other node can take a replica, it is created again on its own node, if
//     that is there.
//   - A change of members that waits for a lost node is cancelled.
//   - An overlay follows its base, so that in the end both are on the same nodes. So
//     a lost replica of an overlay is replaced by moving the base's replica on that
//     node, too.
//   - Sets with fewer replicas than their policy requires get more, open ones first.
//   - A set without a majority is refounded if it is known to have no samples.
func planRepair(cfg Config, v view) ([]Action, error) {
	if v.state.Cluster == nil {
		return nil, nil
	}
	if given := append(v.giveUp(cfg), v.forgetLost()...); len(given) > 0 {
		return given, nil
	}
	m := newMoves(cfg, v)
	if refounded := m.refoundUnwritten(); len(refounded) > 0 {
		return refounded, nil
	}
	var actions []Action
	begun := make(map[quorate.ReplicaSetID]bool)
	for _, p := range m.patients() {
		switch {
		case begun[p.set.ID]:
		case p.spare < 0:
			m.lost = append(m.lost, p.set.ID)
		default:
			if a, ok := m.mend(p); ok {
				actions = append(actions, a)
				begun[p.set.ID] = true
			}
		}
	}
	actions = append(actions, m.followBases()...)
	actions = append(actions, m.restore(v.unsettledState(), clusterstate.ReplicaSetOpen)...)
	actions = append(actions, m.restore(v.state, clusterstate.ReplicaSetSealed)...)
	actions = append(actions, m.replan()...)
	if len(actions) > 0 {
		return actions, nil // what failed will fail again after these actions
	}
	return nil, m.failure()
}

// patient is a member of a set that must be replaced.
type patient struct {
	set    *clusterstate.ReplicaSet
	member clusterstate.Member
	// ill is the lost replica on the member's node, and sick is its set: either the
	// set itself or the overlay over it.
	sick  *clusterstate.ReplicaSet
	ill   clusterstate.Member
	why   string
	spare int
}

// patients returns the members that must be replaced, the most urgent first.
func (m *moves) patients() (patients []patient) {
	s := m.v.state
	for _, b := range clusterstate.ByKey(s.Buckets) {
		for shard, id := range b.SetIDs {
			set := s.Sets[id]
			if set == nil || b.State == clusterstate.BucketDropping || set.State == clusterstate.ReplicaSetForming {
				continue
			}
			overlay := s.Sets[b.OverlayIDs[shard]]
			for _, member := range set.Members {
				p := patient{set: set, member: member, sick: set, ill: member, why: m.whyLost(set, member)}
				if on, also := overlayMember(overlay, member.Node); p.why == "" && also {
					p.sick, p.ill, p.why = overlay, on, m.whyLost(overlay, on)
				}
				if p.why != "" {
					p.spare = m.v.health(set).Spare()
					patients = append(patients, p)
				}
			}
		}
	}
	slices.SortStableFunc(patients, func(a, b patient) int { return cmp.Compare(a.spare, b.spare) })
	return patients
}

func overlayMember(overlay *clusterstate.ReplicaSet, node quorate.NodeID) (clusterstate.Member, bool) {
	if overlay == nil || overlay.State == clusterstate.ReplicaSetForming {
		return clusterstate.Member{}, false
	}
	return overlay.MemberOn(node)
}

// whyLost returns why a member must be replaced, or "" if it need not be.
func (m *moves) whyLost(set *clusterstate.ReplicaSet, member clusterstate.Member) string {
	if why := m.gone[member.Node]; why != "" {
		return why
	}
	if why := m.v.sick[member]; why != "" {
		return why
	}
	if set.Moved && !set.HasFormed(member.Replica) {
		return "it did not form before the set's members changed"
	}
	return ""
}

// joinWithin is how long a replica may take to join its set, counted from when this
// node began to lead. After that the join is cancelled, so that it does not delay
// others, and the set gets another replica.
const joinWithin = 2 * time.Hour

// giveUp cancels changes whose new replica cannot join. Its node is lost or no
// longer takes replicas, or the replica is broken or does not catch up.
func (v view) giveUp(cfg Config) (actions []Action) {
	for _, set := range v.moving() {
		add, _, _ := set.MemberChange()
		if add.Replica == 0 {
			continue
		}
		why := v.gone(cfg, add.Node)
		switch node := v.state.Nodes[add.Node]; {
		case why != "":
		case node.State != clusterstate.NodeActive:
			why = "its node is " + node.State.String()
		case v.joiningFor(set.Intent.ID) > joinWithin:
			why = fmt.Sprintf("it has not caught up within %v", joinWithin)
		default:
			why = v.sick[add]
		}
		if why != "" {
			actions = append(actions, action(LoopRepair, fmt.Sprintf("give up replica %d, which joins set %d on node %s: %s", add.Replica, set.ID, add.Node, why),
				clusterstate.CancelIntent{Set: set.ID, Intent: set.Intent.ID}))
		}
	}
	return actions
}

// joiningFor returns how long a change of members has been in progress, as far as
// this leader knows.
func (v view) joiningFor(change clusterstate.IntentID) time.Duration {
	begun, known := v.begun[change]
	if !known {
		return 0
	}
	return v.now.Sub(begun)
}

// moving returns the sets whose members are changing, by ID.
func (v view) moving() (list []*clusterstate.ReplicaSet) {
	for _, set := range v.unsettledState().Sets {
		if set.Intent != nil && set.Intent.Kind == clusterstate.IntentMembers {
			list = append(list, set)
		}
	}
	slices.SortFunc(list, func(a, b *clusterstate.ReplicaSet) int { return cmp.Compare(a.ID, b.ID) })
	return list
}

// followBases moves overlays to the nodes of their bases, one replica at a time.
func (m *moves) followBases() (actions []Action) {
	for _, b := range clusterstate.ByKey(m.v.unsettledState().Buckets) {
		for shard, id := range b.OverlayIDs {
			overlay, base := m.v.state.Sets[id], m.v.state.Sets[b.SetIDs[shard]]
			if overlay == nil || base == nil || base.Intent != nil || b.State == clusterstate.BucketDropping || m.left <= 0 ||
				!m.movable(overlay) || clusterstate.TogetherStill(base, overlay) || !m.v.health(overlay).CanCopy() {
				continue
			}
			if a, ok := m.follow(base, overlay); ok {
				actions = append(actions, a)
			}
		}
	}
	return actions
}

func (m *moves) follow(base, overlay *clusterstate.ReplicaSet) (Action, bool) {
	var add quorate.NodeID
	if i := slices.IndexFunc(base.Members, func(b clusterstate.Member) bool { _, there := overlay.MemberOn(b.Node); return !there }); i >= 0 {
		add = base.Members[i].Node
	}
	var remove quorate.ReplicaID
	if i := slices.IndexFunc(overlay.Members, func(o clusterstate.Member) bool { _, there := base.MemberOn(o.Node); return !there }); i >= 0 {
		remove = overlay.Members[i].Replica
	}
	none := quorate.NodeID{}
	if add != none && (m.v.absent(add) || m.joining[add] >= m.perNode || m.v.state.CheckJoins(overlay, add) != nil) ||
		add == none && !m.v.health(overlay).CanRemove(remove) {
		return Action{}, false
	}
	return m.begin(LoopRepair, fmt.Sprintf("have overlay %d follow its base %d", overlay.ID, base.ID), overlay, add, remove), true
}

// mend replaces a lost replica by one on another node. If no other node can take it
// and its own node is there, the replica is created again there: first it leaves,
// and when its node has moved the files away, restore adds a new one. If the
// replica belongs to an overlay, only that one leaves, and then the overlay follows
// its base again.
func (m *moves) mend(p patient) (Action, bool) {
	if m.left <= 0 {
		return Action{}, false
	}
	if _, possible := m.target(p.set, p.member); possible || m.v.absent(p.member.Node) ||
		m.fit.space[p.member.Node] > SpaceAmple || !m.holds(p.set, p.member.Node) {
		return m.replace(LoopRepair, p.why, p.set, p.member)
	}
	if !m.movable(p.sick) {
		return Action{}, false
	}
	if !m.v.health(p.sick).CanRemove(p.ill.Replica) {
		m.waiting = append(m.waiting, p.set.ID)
		return Action{}, false
	}
	return m.begin(LoopRepair, fmt.Sprintf("remove replica %d of set %d from node %s, to be rebuilt there since no other node can take it: %s", p.ill.Replica, p.sick.ID, p.ill.Node, p.why),
		p.sick, quorate.NodeID{}, p.ill.Replica), true
}

// restore adds replicas to those sets of s that are in a state and have fewer than their policy
// requires. Either one was removed, or the policy's number was raised. Overlays follow.
func (m *moves) restore(s *clusterstate.State, state clusterstate.ReplicaSetState) (actions []Action) {
	for _, b := range clusterstate.ByKey(s.Buckets) {
		want := s.Policies[b.Policy].Replicas
		for _, id := range b.SetIDs {
			set := s.Sets[id]
			if set == nil || set.State != state || b.State == clusterstate.BucketDropping || len(set.Members) >= want || m.left <= 0 || !m.movable(set) || !m.v.health(set).CanCopy() {
				continue
			}
			to, possible := m.target(set, clusterstate.Member{})
			switch {
			case to != (quorate.NodeID{}):
				actions = append(actions, m.begin(LoopRepair, fmt.Sprintf("add a replica of set %d on node %s: it has %d of %d", id, to, len(set.Members), want), set, to, 0))
			case !possible && len(set.Left) == 0: // otherwise the files that are being moved away make room
				m.waiting = append(m.waiting, id)
			}
		}
	}
	return actions
}

// replan replaces sets that are still forming and never can, because too many of
// their nodes are lost.
func (m *moves) replan() (actions []Action) {
	v := m.v
	for _, b := range clusterstate.ByKey(v.unsettledState().Buckets) {
		if b.State == clusterstate.BucketDropping {
			continue
		}
		for _, id := range slices.Concat(b.SetIDs, b.OverlayIDs) {
			set := v.state.Sets[id]
			if set == nil || set.State != clusterstate.ReplicaSetForming || m.mayForm(set) {
				continue
			}
			c := clusterstate.ReplanSet{Set: id, Term: v.term}
			if set.Base == 0 {
				policy := *v.state.Policies[b.Policy]
				policy.Shards = 1
				placement, err := place(v.state, &policy, m.fit)
				if err != nil {
					m.waiting = append(m.waiting, id)
					continue
				}
				c.Nodes = placement[0]
			}
			actions = append(actions, action(LoopRepair, fmt.Sprintf("plan set %d of bucket %v anew: its nodes are lost and it has not formed", id, b.Range), c))
		}
	}
	return actions
}

// mayForm reports whether a majority of a forming set has formed or still may.
func (m *moves) mayForm(set *clusterstate.ReplicaSet) bool {
	hope := 0
	for _, member := range set.Members {
		if m.whyLost(set, member) == "" {
			hope++
		}
	}
	return hope >= health.Majority(len(set.Members))
}
