package controller

import (
	"github.com/quorate/quorate"
	"github.com/quorate/quorate/metasvc/clusterstate"
)

// planDrain moves replicas away from draining nodes. The meta loop handles the
// replicas of the metadata group.
func planDrain(cfg Config, v view) ([]Action, error) {
	draining := make(map[quorate.NodeID]bool)
	for id, n := range v.state.Nodes {
		if n.State == clusterstate.NodeDraining {
			draining[id] = true
		}
	}
	if len(draining) == 0 {
		return nil, nil
	}
	m := newMoves(cfg, v)
	var actions []Action
	for _, b := range clusterstate.ByKey(v.state.Buckets) {
		if b.State == clusterstate.BucketDropping {
			continue
		}
		for _, id := range b.SetIDs { // overlays follow
			set := v.state.Sets[id]
			if set == nil || set.State == clusterstate.ReplicaSetForming {
				continue
			}
			for _, member := range set.Members {
				if !draining[member.Node] {
					continue
				}
				if !m.v.health(set).CanCopy() {
					m.lost = append(m.lost, set.ID)
					break
				}
				if a, ok := m.replace(LoopDrain, "its node is draining", set, member); ok {
					actions = append(actions, a)
					break // only one change per set at a time
				}
			}
		}
	}
	if len(actions) > 0 {
		return actions, nil // what failed will fail again after these actions
	}
	return nil, m.failure()
}
