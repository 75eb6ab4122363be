package node

import (
	"fmt"
	"net"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/cluster/predecessor"
	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/testing/testport"
	"github.com/quorate/quorate/internal/testing/testserver"
	"github.com/quorate/quorate/internal/testing/testwait"
)

// grown starts a node without cluster.join, and adds two.
func grown(t *testing.T) (settings []config.Config, nodes []*Node) {
	t.Helper()
	for i := range 3 {
		s := testserver.Settings(t.TempDir())
		s.NodeName, s.Peer.Listen = fmt.Sprint("node-", i+1), testport.FreeAddress(t)
		if i > 0 {
			s.Cluster.Join = settings[0].Peer.Listen
		}
		settings, nodes = append(settings, s), append(nodes, startNode(t, s))
	}
	testwait.For(t, "three voters", func() bool { return len(nodes[1].meta.Client.Map().Cluster.Meta) == 3 })
	testwait.Until(t, "the mark of the first node", func() error {
		c, err := new(net.Dialer).DialContext(t.Context(), "unixgram", "@quorate/"+settings[0].Peer.Listen+"/node-1")
		if err != nil {
			return err
		}
		return c.Close()
	})
	return settings, nodes
}

// One cluster lives through both losses, since it takes seconds to grow.
func TestProtocol32TheFirstNodeRunsNoSecondClusterAfterTheLossOfItsDisk(t *testing.T) {
	t.Parallel()
	settings, nodes := grown(t)
	cluster, options := nodes[0].member.cluster(), nodes[0].optionsAgain
	for _, n := range nodes {
		require.NoError(t, n.Close())
	}
	settings[0].DataDir = t.TempDir()
	astray, _ := supervised(t, settings[0], nodes[0]) // nobody can tell it yet
	for i, s := range settings[1:] {
		n, err := Start(t.Context(), s, nodes[i+1].optionsAgain())
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, n.Close()) })
		nodes[i+1] = n
	}
	testwait.For(t, "the second cluster to end", func() bool { return astray.status.failed.Err() != nil })
	require.ErrorIs(t, astray.Close(), predecessor.ErrSecondCluster)
	_, err := Start(t.Context(), settings[0], options())
	require.ErrorIs(t, err, predecessor.ErrSecondCluster, "a restart serves nothing")

	settings[0].DataDir = t.TempDir()
	successor, err := Start(t.Context(), settings[0], options())
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, successor.Close()) })
	require.Equal(t, cluster, successor.member.cluster())
	testwait.For(t, "the successor to join", func() bool { return nodes[1].meta.Client.Map().Node(successor.member.identity.Node) != nil })
}
