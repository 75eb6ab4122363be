package node

import (
	"errors"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/testing/testserver"
	"github.com/quorate/quorate/internal/testing/testwait"
)

func TestProtocol49ANodeThatKeepsFailingIsNamedAndGivesUpTheMetadata(t *testing.T) {
	t.Parallel()
	testserver.Allow503(t)
	settings := testserver.Founders(t, 3)
	nodes := startNodes(t, settings...)
	for _, n := range nodes {
		n.awaitMetaVoters(t, 3)
	}
	require.NoError(t, nodes[2].Close())
	failure := errors.New("a listener has stopped")
	for range 3 {
		n, err := Start(t.Context(), settings[2], Options{Logger: nodes[2].logger, Registry: prometheus.NewRegistry(), Now: nodes[2].options.Now})
		require.NoError(t, err)
		n.status.fail(failure)
		require.ErrorIs(t, n.Close(), failure)
	}
	ill := startNodes(t, settings[2])[0]
	isNamed := func() bool {
		_, text := testserver.Server{HTTP: nodes[0].AdminAddr()}.Request(t, http.MethodGet, "/api/v1/admin/problems", nil)
		return strings.Contains(text, settings[2].NodeName+" keeps crashing")
	}
	testwait.For(t, "the status to name the node", isNamed)
	testwait.For(t, "ok-to-stop not to count on the node", func() bool {
		_, text := testserver.Server{HTTP: nodes[0].AdminAddr()}.Request(t, http.MethodGet, "/api/v1/admin/nodes/ok-to-stop", nil)
		return strings.Contains(text, settings[2].NodeName+" keeps crashing")
	})

	testwait.For(t, "the node to be given the metadata", func() bool {
		return slices.ContainsFunc(nodes[:2], func(n *Node) bool {
			return n.meta.Group().TransferLeadership(t.Context(), ill.meta.Group().Replica()) == nil
		})
	})
	testwait.For(t, "another node to lead the metadata", func() bool {
		return slices.ContainsFunc(nodes[:2], func(n *Node) bool {
			_, leads := n.meta.Group().Leadership()
			return leads
		})
	})

	require.NoError(t, ill.Close())
	require.Empty(t, startNodes(t, settings[2])[0].member.lineage.Crashes())
	testwait.For(t, "a clean restart to end the problem", func() bool { return !isNamed() })
}
