package controller

import (
	"slices"
	"time"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/metasvc/clusterstate"
)

// Replacement chooses the best node for a new replica of a set, by the heartbeats
// so far and the rules of the repair loop; see Client.Replacement.
func Replacement(s *clusterstate.State, now time.Time, id quorate.ReplicaSetID, leaves quorate.ReplicaID, beats []Heartbeat) (quorate.NodeID, error) {
	set := s.Sets[id]
	if set == nil {
		return quorate.NodeID{}, quorate.Errorf(quorate.NotFound, "set %d does not exist", id)
	}
	var member clusterstate.Member
	if leaves != 0 {
		at := slices.IndexFunc(set.Members, func(m clusterstate.Member) bool { return m.Replica == leaves })
		if at < 0 {
			return quorate.NodeID{}, quorate.Errorf(quorate.NotFound, "replica %d is not a member of set %d", leaves, id)
		}
		member = set.Members[at]
	}
	to, found := view{state: s, now: now, beats: beats}.index().placement().Target(set, member)
	if !found {
		return to, quorate.Errorf(quorate.Unavailable, "no other node can take a replica of set %d", id)
	}
	return to, nil
}
