package raftset

import (
	"slices"
	"testing"
	"testing/synctest"

	"github.com/quorate/quorate"
)

// The announcement may overtake the entry on its way to a slower follower. That one waits for the timer.
func TestAMajorityOfTheMetadataAppliesAnEntryWithoutWaitingForATimer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		meta := newCluster(t).beside(t, quorate.MetaReplicaSet)
		leader := meta.leader(t)
		pauseFor(5 * defaultHeartbeatTimeout)
		propose(t, leader.group, "a")
		synctest.Wait()
		applied := 0
		for _, n := range meta.nodes {
			if slices.Contains(n.ledger.all(), "a") {
				applied++
			}
		}
		if applied <= len(meta.nodes)/2 {
			t.Errorf("%d of %d replicas have applied the entry, want a majority", applied, len(meta.nodes))
		}
	})
}
