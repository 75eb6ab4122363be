package raftset

import (
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate"
)

func impair(replica quorate.ReplicaID) func(*node, *HostConfig) {
	return func(_ *node, cfg *HostConfig) {
		cfg.Impaired = func(node quorate.NodeID) bool { return node == member(replica).Node }
	}
}

func TestProtocol49ElectionsPassOverAnImpairedVoter(t *testing.T) {
	for replica := quorate.ReplicaID(1); replica <= 3; replica++ {
		synctest.Test(t, func(t *testing.T) {
			const elections = 10
			c, won := newCluster(t, impair(replica)), 0
			for range elections {
				old := c.leader(t)
				if old.member.Replica == replica {
					won++
				}
				pass(t, 15*time.Second)
				c.network.isolate(old.member.Node)
				c.leader(t, old)
				c.network.heal(old.member.Node)
			}
			// The library's own timers may split the votes of the first round.
			require.LessOrEqual(t, won, elections/5, "replica %d", replica)
		})
	}
}

func TestProtocol49AnImpairedVoterLeadsIfNoOtherCan(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var impaired atomic.Value
		c := newCluster(t, func(_ *node, cfg *HostConfig) {
			cfg.Impaired = func(node quorate.NodeID) bool { return impaired.Load() == node }
		})
		old := c.leader(t)
		others := slices.DeleteFunc(slices.Clone(c.nodes), func(n *node) bool { return n == old })
		impaired.Store(others[0].member.Node)
		c.network.isolate(others[1].member.Node)
		proposeAll(t, old.group, "x", 3)
		closeGroup(t, old.group)
		c.network.heal(others[1].member.Node)
		require.Same(t, others[0], c.leader(t, old))
	})
}

func TestAnImpairedLeaderWaitsForItsOwnDiskToHandOver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const syncTime = 3 * time.Second
		var timed atomic.Bool
		disk := newHungDisk(true)
		c := newCluster(t, disk.under(t), impair(testReplica), func(_ *node, cfg *HostConfig) {
			cfg.Synced = func(took time.Duration) { timed.CompareAndSwap(false, took == syncTime) }
		})
		slow, fit := c.nodes[testReplica-1], c.nodes[testReplica%3]
		pass(t, 10*time.Second)
		if first := c.leader(t); first != slow {
			require.NoError(t, first.group.TransferLeadership(t.Context(), testReplica))
		}
		proposeAll(t, c.leader(t).group, "x", 1)
		pass(t, time.Second)
		time.AfterFunc(syncTime, disk.hang(t))
		proposed := make(chan error, 1)
		go func() {
			_, err := slow.group.Propose(t.Context(), testKind, []byte("y"))
			proposed <- err
		}()
		synctest.Wait()
		require.NoError(t, slow.group.TransferLeadership(t.Context(), fit.member.Replica))
		require.NoError(t, <-proposed)
		require.True(t, timed.Load())
	})
}
