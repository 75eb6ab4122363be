package lifecycle

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/base/waiting"
	"github.com/quorate/quorate/internal/testing/testwait"
)

// In a handover, all members lose their leader at the same moment. A load balancer would find no ready node.
func TestANodeStaysReadyForTheTimeOfAnElection(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := newAilingCluster(t)
		survivor := c.nodes[2]
		g, _ := survivor.host.Group(c.set().ID)
		c.nodes[1].close(t)
		c.nodes[0].close(t)
		testwait.For(t, "the leader to be missed", func() bool { return g.Status().Leader.Replica == 0 })
		require.NoError(t, waiting.For(t.Context(), 200*time.Millisecond)) // half of the heartbeat timeout
		require.NoError(t, survivor.manager.Ready(bucketStart))

		require.NoError(t, waiting.For(t.Context(), time.Second))
		require.ErrorIs(t, survivor.manager.Ready(bucketStart), errNoLeader)
	})
}
