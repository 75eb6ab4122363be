package placement

import (
	"slices"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/metasvc/clusterstate"
)

// Limits bound the moves that run at the same time.
type Limits struct {
	// Moves is the number of sets whose members may change. Optional moves take at most half of
	// it, so that a repair need not wait for them.
	Moves int
	// MovesPerNode is the number of replicas that may join on one node.
	MovesPerNode int
}

// Schedule says which moves can begin, and which required ones cannot.
type Schedule struct {
	// Begin are the moves to begin now. Their nodes are chosen.
	Begin []Move
	// NoTarget are the sets that need a replica which no node can take. NoQuorum are the sets that
	// have lost too many replicas to change their members.
	NoTarget, NoQuorum []quorate.ReplicaSetID
}

// Schedule returns the most urgent moves of some reasons that the limits allow. The moves that are
// under way count, whatever their reasons. So all callers, and successive leaders, share one budget.
func (c *Cluster) Schedule(limits Limits, reasons ...Reason) Schedule {
	s := c.newScheduler(limits)
	// Paced moves come last. There may be thousands, and sets that take writes must not wait for all.
	for _, paced := range []bool{false, true} {
		for _, m := range c.Moves() {
			if m.paced() == paced && slices.Contains(reasons, m.Reason) {
				s.consider(m)
			}
		}
	}
	return s.Schedule
}

// scheduler spends the budget of one Schedule.
type scheduler struct {
	*Cluster
	Schedule

	limits Limits
	// left is how many more moves may begin, and optionalLeft how many of those may be optional ones.
	left, optionalLeft int
	// joining is the number of replicas that join each node, by its index.
	joining []int
	// loads are copies of the cluster's tallies, with the moves of Begin.
	loads map[*tally]*tally
}

func (c *Cluster) newScheduler(limits Limits) *scheduler {
	s := &scheduler{
		Cluster: c, limits: limits, left: limits.Moves, optionalLeft: max(limits.Moves/2, 1),
		joining: make([]int, len(c.nodes)), loads: make(map[*tally]*tally),
	}
	for _, m := range c.Moves() {
		if m.Running && m.Blocked == "" { // a move that cannot proceed must not block others
			s.charge(m)
		}
	}
	return s
}

func (s *scheduler) charge(m Move) {
	s.left--
	if m.Reason.optional() {
		s.optionalLeft--
	}
	if to := s.byID[m.To]; to != nil {
		s.joining[to.index]++
	}
}

func (s *scheduler) consider(m Move) {
	switch {
	case m.Blocked == blockedByQuorum && (m.Reason == Repair || m.Reason == Drain):
		s.NoQuorum = append(s.NoQuorum, m.Set)
	case m.Blocked == blockedByTarget && !m.Reason.optional():
		s.NoTarget = append(s.NoTarget, m.Set)
	case m.Blocked != "" || m.Running || m.early:
	case s.left <= 0 || m.Reason.optional() && s.optionalLeft <= 0 || !s.movable(m.set):
	case m.Reason == Overlay || m.Reason == Load:
		s.beginAsPlanned(m)
	default:
		s.beginOnBest(m)
	}
}

// movable reports whether a set's members may begin to change. They change one at a time.
func (s *scheduler) movable(set *clusterstate.ReplicaSet) bool {
	return s.in.State.CheckMovable(set) == nil && !slices.ContainsFunc(s.Begin, func(m Move) bool { return m.Set == set.ID })
}

func (s *scheduler) busy(m Move, n *node) bool {
	if m.paced() {
		return n.resting || s.joining[n.index] > 0
	}
	return s.joining[n.index] >= s.limits.MovesPerNode
}

// beginAsPlanned begins a move whose nodes are given.
func (s *scheduler) beginAsPlanned(m Move) {
	to := s.byID[m.To]
	if to == nil && s.in.Health(m.set).CanRemove(m.Replica) ||
		to != nil && !to.Absent && !to.cutOff() && !s.busy(m, to) && s.in.State.CheckJoins(m.set, to.ID) == nil {
		s.begin(m)
	}
}

func (s *scheduler) beginOnBest(m Move) {
	shared := s.loadAround(m.set)
	if s.loads[shared] == nil {
		s.loads[shared] = shared.clone()
	}
	load := s.loads[shared]
	switch to := s.bestTarget(m, load, func(n *node) bool { return s.busy(m, n) }); {
	case to == nil && m.Reason == Repair:
		s.rebuild(m)
	case to == nil:
	case !s.busy(m, to):
		m.To = to.ID
		load.replicas[to.index]++
		s.begin(m)
	case m.paced():
		s.optionalLeft = 0 // thousands of others may wait for the same nodes
	}
}

// rebuild removes a lost replica that no other node can take. When its node has moved the files
// away, the set lacks a replica, and gets a new one there. If the lost replica is an overlay's, only
// that one leaves.
func (s *scheduler) rebuild(m Move) {
	if lost, _ := m.lostIn.MemberOn(m.From); s.movable(m.lostIn) {
		s.begin(newMove(m.lostIn, lost, Repair, m.Why+"; it will be rebuilt there, since no other node can take it"))
	}
}

func (s *scheduler) begin(m Move) {
	s.charge(m)
	s.Begin = append(s.Begin, m)
}
