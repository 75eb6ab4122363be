package controller

import (
	"cmp"
	"slices"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/metasvc/clusterstate"
)

// fitness is what a proposer knows about the nodes besides the state. The zero
// value knows nothing: all nodes count as present and equally empty.
type fitness struct {
	// absent reports whether a node is absent. Nil means that none is.
	absent func(quorate.NodeID) bool
	// free is the free space of the nodes that report it, in bytes.
	free map[quorate.NodeID]uint64
	// space is the level of the nodes that are short of space.
	space map[quorate.NodeID]Space
}

// freeSteps is the number of levels into which free space is divided. Nodes that
// differ by less than a tenth of the emptiest one's free space count as equal.
const freeSteps = 10

// candidate is a node that may get replicas.
type candidate struct {
	node   *clusterstate.Node
	absent int // 1 for a node that is absent
	space  Space
	// weight is the node's free space relative to the candidate with the most, from
	// 1 to freeSteps.
	weight   int
	taken    int // replicas assigned in this placement
	leads    int // preferred leaders assigned in this placement
	replicas int // all replicas on the node
	leaders  int // preferred leaders on the node, of sets that have a leader
	shard    int // the last shard that got a replica here, plus one
}

// compareShare compares the nodes' shares of this placement after one more replica,
// relative to their free space.
func compareShare(a, b *candidate) int {
	return cmp.Compare((a.taken+1)*b.weight, (b.taken+1)*a.weight)
}

// candidates returns the nodes that may get replicas of a policy, in the order of
// their admission. Absent nodes are among them only if the others are too few, but
// a majority of a set: without a bucket there would be no writes at all.
func candidates(s *clusterstate.State, p *clusterstate.Policy, fit fitness) (list []*candidate) {
	var absent []*candidate
	for _, n := range s.NodesByNumber() {
		switch {
		case n.Roles&clusterstate.RoleData == 0 || n.State != clusterstate.NodeActive || len(p.Zones) > 0 && !slices.Contains(p.Zones, n.Zone):
		case fit.absent != nil && fit.absent(n.ID):
			absent = append(absent, &candidate{node: n, absent: 1})
		default:
			list = append(list, &candidate{node: n})
		}
	}
	if len(list) < p.Replicas && len(list) > p.Replicas/2 {
		list = append(list, absent...)
	}
	most := uint64(0)
	for _, c := range list {
		most = max(most, fit.free[c.node.ID])
	}
	for _, c := range list {
		c.space, c.weight = fit.space[c.node.ID], freeSteps
		if free, known := fit.free[c.node.ID]; known {
			// Round up: the emptiest node gets all steps, and a full one gets one.
			c.weight = max(1, int((float64(free)/float64(most))*freeSteps+0.999))
		}
	}
	return list
}

// place chooses the nodes for the replicas of each shard of a new bucket. It moves
// no existing replicas. The replicas of a shard are on distinct nodes, chosen in
// this order:
//  1. Nodes that are there and have enough space. Others are used only if necessary,
//     because without a bucket there would be no writes at all.
//  2. Nodes in zones that have the fewest replicas of the shard.
//  3. Nodes with the smallest share of this bucket, relative to their free space.
//  4. Nodes with the fewest replicas in total.
//
// The first node of a shard is its preferred leader. Preferred leaders are spread
// as well.
func place(s *clusterstate.State, p *clusterstate.Policy, fit fitness) ([][]quorate.NodeID, error) {
	list := candidates(s, p, fit)
	if len(list) < p.Replicas {
		return nil, quorate.Errorf(quorate.Unavailable, "policy %q wants %d replicas on distinct data nodes, and only %d fit", p.Name, p.Replicas, len(list))
	}
	replicas, leaders := load(s)
	for _, c := range list {
		c.replicas, c.leaders = replicas[c.node.ID], leaders[c.node.ID]
	}
	placement := make([][]quorate.NodeID, p.Shards)
	zones := make(map[string]int)
	chosen := make([]*candidate, p.Replicas)
	for shard := range placement {
		clear(zones)
		for i := range chosen {
			best := slices.MinFunc(list, func(a, b *candidate) int {
				if taken := cmp.Compare(a.takenBy(shard), b.takenBy(shard)); taken != 0 {
					return taken
				}
				return cmp.Or(
					cmp.Compare(a.absent, b.absent),
					cmp.Compare(a.space, b.space),
					cmp.Compare(zones[a.node.Zone], zones[b.node.Zone]),
					compareShare(a, b),
					cmp.Compare(a.replicas, b.replicas),
					cmp.Compare(a.node.Number, b.node.Number),
				)
			})
			best.shard = shard + 1
			best.taken++
			best.replicas++
			zones[best.node.Zone]++
			chosen[i] = best
		}
		leader := slices.MinFunc(chosen, func(a, b *candidate) int {
			return cmp.Or(cmp.Compare(a.absent, b.absent), cmp.Compare(a.space, b.space), cmp.Compare(a.leads, b.leads), cmp.Compare(a.leaders, b.leaders), cmp.Compare(a.node.Number, b.node.Number))
		})
		leader.leads++
		leader.leaders++
		placement[shard] = append(placement[shard], leader.node.ID)
		for _, c := range chosen {
			if c != leader {
				placement[shard] = append(placement[shard], c.node.ID)
			}
		}
	}
	return placement, nil
}

// takenBy returns 1 if the node already has a replica of the shard, and otherwise
// 0.
func (c *candidate) takenBy(shard int) int {
	if c.shard == shard+1 {
		return 1
	}
	return 0
}

// load returns the number of replicas on each node, including joining ones, and the
// number of preferred leaders, for sets that have one.
func load(s *clusterstate.State) (replicas, leaders map[quorate.NodeID]int) {
	replicas, leaders = make(map[quorate.NodeID]int), make(map[quorate.NodeID]int)
	for _, set := range s.Sets {
		if set.State == clusterstate.ReplicaSetDropping {
			continue
		}
		for _, m := range set.Members {
			replicas[m.Node]++
		}
		if add, _, underWay := set.MemberChange(); underWay && add.Replica != 0 {
			replicas[add.Node]++
		}
		if set.State == clusterstate.ReplicaSetForming || set.State == clusterstate.ReplicaSetOpen {
			leaders[set.Members[0].Node]++
		}
	}
	return replicas, leaders
}
