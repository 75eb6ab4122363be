package node

import (
	"net/http"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/testing/testport"
	"github.com/quorate/quorate/internal/testing/testserver"
	"github.com/quorate/quorate/internal/testing/testwait"
)

// closeAll ends nodes at once, as when a cluster is stopped.
func closeAll(t *testing.T, nodes []*Node) {
	t.Helper()
	errs := make(chan error, len(nodes))
	for _, n := range nodes {
		go func() { errs <- n.Close() }()
	}
	for range nodes {
		if err := <-errs; err != nil {
			t.Error(err)
		}
	}
}

// A cluster that comes back with other addresses, as Kubernetes gives them, finds
// itself by cluster.join: the metadata, which have the old ones, cannot be changed
// before their voters have found each other.
func TestAClusterWhoseNodesAllHaveNewAddressesFindsItself(t *testing.T) {
	t.Parallel()
	testserver.Allow503(t)
	settings := testserver.Founders(t, 3)
	nodes := startNodes(t, settings...)
	for _, n := range nodes {
		n.awaitMetaVoters(t, 3)
	}
	at := sampleAt(testserver.Now())
	if status, text := nodes[0].client().Write(t, "", metricM, at); status != http.StatusNoContent {
		t.Fatalf("write: %d %s", status, text)
	}
	closeAll(t, nodes)
	settings = moved(t, settings)
	began := time.Now()
	nodes = startNodes(t, settings...)
	t.Logf("three nodes with new addresses are ready after %v", time.Since(began))
	for _, n := range nodes {
		if got := n.client().Query(t, "", "m", at.Timestamp); len(got) != 1 {
			t.Errorf("node %s answers %q", n.member.identity.Node.Name, got)
		}
	}
}

// moved are the settings of nodes that have other addresses now. Only the first is
// named to the others.
func moved(t *testing.T, settings []config.Config) []config.Config {
	t.Helper()
	first := testport.FreeAddress(t)
	for i := range settings {
		settings[i].Peer.Listen = first
		if i > 0 {
			settings[i].Peer.Listen = testport.FreeAddress(t)
		}
		settings[i].Cluster.Join = first
		settings[i].Cluster.Expect = 1
	}
	return settings
}

// The figures are for people; what must not be waited for is tested in
// internal/cluster/metalink and raftset.
func TestAClusterStartsAtOnce(t *testing.T) {
	t.Parallel()
	settings := testserver.Founders(t, 3)
	began := time.Now()
	nodes := startNodes(t, settings...)
	t.Logf("three new nodes are ready after %v", time.Since(began))
	for _, n := range nodes {
		n.awaitMetaVoters(t, 3)
	}
	closeAll(t, nodes)
	began = time.Now()
	startNodes(t, settings...)
	t.Logf("three nodes that start again are ready after %v", time.Since(began))
	alone := testserver.Settings(t.TempDir())
	began = time.Now()
	n := startNode(t, alone)
	t.Logf("one new node is ready after %v", time.Since(began))
	closeAll(t, []*Node{n})
	began = time.Now()
	startNode(t, alone)
	t.Logf("one node that starts again is ready after %v", time.Since(began))
}

// The data directory says where the other nodes are: cluster.join is for a first
// start, and for one after which all of them have moved.
func TestANodeThatRestartsWithoutClusterJoinReachesTheOthers(t *testing.T) {
	t.Parallel()
	settings := testserver.Founders(t, 3)
	nodes := startNodes(t, settings...)
	for _, n := range nodes {
		n.awaitMetaVoters(t, 3)
	}
	closeAll(t, nodes[:1])
	settings[0].Cluster.Join, settings[0].Cluster.Expect = "", 0
	again := startNode(t, settings[0])
	testwait.Until(t, "the metadata leader to be reached", func() error { return again.meta.Client.ConfirmMap(t.Context()) })
	for _, n := range nodes[1:] {
		if address, ok := again.member.addressOf(n.member.identity.Node); !ok || address != n.member.port.Address() {
			t.Errorf("the restarted node looks for %s at %q, which is at %s", n.member.identity.Node, address, n.member.port.Address())
		}
	}
}
