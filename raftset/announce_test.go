package raftset

import (
	"testing"
	"testing/synctest"

	"github.com/quorate/quorate"
)

func TestFollowersOfTheMetadataApplyAnEntryWithoutWaitingForATimer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		meta := newCluster(t).beside(t, quorate.MetaReplicaSet)
		leader := meta.leader(t)
		pauseFor(5 * defaultHeartbeatTimeout)
		propose(t, leader.group, "a")
		synctest.Wait()
		for _, n := range meta.nodes {
			wantLines(t, n.ledger, "a")
		}
	})
}
