package node

import (
	"fmt"
	"net/http"
	"slices"
	"testing"

	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/testing/testport"
	"github.com/quorate/quorate/internal/testing/testserver"
	"github.com/quorate/quorate/internal/testing/testwait"
	"github.com/quorate/quorate/raftset"
)

// One founder is down while the two others are replaced by nodes that it has never heard of. One
// of those dies. The founder and the other are two of three members, of the metadata and of each set.
func TestProtocol2AFounderThatKnowsOnlyReplacedNodesMakesAMajority(t *testing.T) {
	t.Parallel()
	testserver.Allow503(t)
	settings := testserver.Founders(t, 3)
	founders := startNodes(t, settings...)
	for _, n := range founders {
		n.awaitMetaVoters(t, 3)
	}
	at := sampleAt(testserver.Now())
	store := func(n *Node, when string) {
		t.Helper()
		status, text := testserver.Ask(t, "a write", func() (int, string) {
			return n.client().Write(t, "", map[string]string{"__name__": "m", "when": when}, at)
		})
		if status != http.StatusNoContent {
			t.Fatalf("write: %d %s", status, text)
		}
	}
	store(founders[0], "first")
	i := slices.IndexFunc(founders, func(n *Node) bool { _, leads := n.meta.Leadership(); return !leads })
	away, replaced := founders[i], slices.Delete(slices.Clone(founders), i, i+1)
	closeAll(t, []*Node{away})

	var added []config.Config
	for _, name := range []string{"node-4", "node-5"} {
		s := settings[0]
		s.NodeName, s.DataDir, s.Peer.Listen, s.Cluster.Expect = name, t.TempDir(), testport.FreeAddress(t), 0
		added = append(added, s)
	}
	newcomers := startNodes(t, added...)
	for _, n := range replaced {
		group := n.meta.Group()
		newcomers[0].client().Operate(t, http.MethodPost, "nodes/drain?node="+n.settings.NodeName, nil)
		testwait.Until(t, "the drain of "+n.settings.NodeName, func() error {
			if sets := len(n.replicas.Sets()); sets > 0 || n.meta.Group() != nil {
				return fmt.Errorf("it has %d replicas of sets, and one of the metadata: %t", sets, n.meta.Group() != nil)
			}
			return nil
		})
		// One of the two has led the metadata.
		if !slices.ContainsFunc(group.Configuration().Voters, func(m raftset.Member) bool { return m.Replica == group.Replica() }) {
			t.Errorf("the metadata replica of %s has stored its own removal", n.settings.NodeName)
		}
	}
	newcomers[1].awaitMetaVoters(t, 3)
	store(newcomers[0], "before")
	closeAll(t, append(replaced, newcomers[0]))

	back := startNodes(t, settings[i])[0]
	store(back, "after")
	for _, n := range []*Node{back, newcomers[1]} {
		if got := n.client().Query(t, "", "m", at.Timestamp); len(got) != 3 {
			t.Errorf("%s has %q, want three series", n.settings.NodeName, got)
		}
	}
}

// A gateway is down while the only voter, which its cluster.join names, is replaced.
func TestAGatewayThatKnowsOnlyAReplacedVoterFindsTheCluster(t *testing.T) {
	t.Parallel()
	testserver.Allow503(t)
	settings := testserver.Founders(t, 3)
	for i := range settings {
		settings[i].Cluster.Join, settings[i].Cluster.Expect, settings[i].Buckets.Replicas = settings[0].Peer.Listen, 0, 1
		settings[i].MultiTenancy.Enabled = true
	}
	settings[0].Cluster.Expect, settings[1].Cluster.Roles = 1, "gateway"
	founder := startNodes(t, settings[0])[0]
	closeAll(t, startNodes(t, settings[1]))
	successor := startNodes(t, settings[2])[0]
	successor.awaitMetaVoters(t, 2)
	successor.client().Operate(t, http.MethodPost, "nodes/drain?node="+founder.settings.NodeName, nil)
	testwait.For(t, "the drain", func() bool { return len(founder.replicas.Sets()) == 0 && founder.meta.Group() == nil })
	closeAll(t, []*Node{founder})

	write(t, startNodes(t, settings[1])[0], "a-new-tenant", testserver.Now(), "a") // it needs a current map
}
