package node

import (
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/ops/admin"
	"github.com/quorate/quorate/internal/testing/faultstore"
	"github.com/quorate/quorate/internal/testing/testserver"
	"github.com/quorate/quorate/internal/testing/testwait"
)

var twelveJobs = strings.Split("abcdefghijkl", "") // in all of three shards

// unreplicated starts three nodes, each of which has one shard of a new bucket. Only the first has the metadata.
func (s *site) unreplicated() []*Node {
	settings := s.settings(3)
	for i := range settings {
		settings[i].Buckets.Replicas, settings[i].Buckets.Shards = 1, 3
	}
	settings[1].Cluster.Roles, settings[2].Cluster.Roles = "data,gateway", "data,gateway"
	nodes := s.start(settings...)
	testwait.For(s.t, "the heartbeats of all nodes", func() bool {
		return slices.ContainsFunc(nodes, func(n *Node) bool { return len(n.meta.Heartbeats()) == 3 })
	})
	return nodes
}

// lose stops a node, and returns the request for its recovery when that is allowed.
func lose(t *testing.T, survivor, lost *Node) string {
	t.Helper()
	require.NoError(t, lost.Close())
	request := "recover?lost=" + lost.member.identity.Node.Name
	testwait.For(t, "the node to count as lost", func() bool {
		status, _ := survivor.client().RequestAdmin(t, http.MethodGet, "/api/v1/admin/"+request, nil)
		return status == http.StatusOK
	})
	return request
}

// withoutSets lets points be written, and nothing of sets.
var withoutSets = faultstore.Faults{Fail: 1, Only: "/sets/"}

func TestProtocol41ARecoveryTakesWhatOnlyTheArchiveHas(t *testing.T) {
	t.Parallel()
	testserver.Allow503(t)
	s := newSite(t, 1)
	nodes := s.unreplicated()
	n, open, sealed, unsent := nodes[0], s.clock.Now().Add(-3*day), s.clock.Now().Add(-4*day), s.clock.Now().Add(-5*day)
	for _, at := range []time.Time{open, sealed, unsent} {
		write(t, n, "acme", at, twelveJobs...)
	}
	n.client().Seal(t, sealed, nil)
	backUp(t, n, "all")
	s.store.Set(withoutSets)
	n.client().Seal(t, unsent, nil)
	want := exported(t, n, "acme")
	request := lose(t, n, nodes[2])

	s.store.Set(faultstore.Faults{Fail: 1})
	status, text := n.client().RequestAdmin(t, http.MethodPost, "/api/v1/admin/"+request, nil)
	require.Contains(t, text, "nothing was changed, since the archive", status)
	s.store.Set(faultstore.Faults{})
	var plan admin.Recovery
	n.client().Operate(t, http.MethodPost, request, &plan)
	require.Empty(t, plan.Unfinished)
	byDay := make(map[int64]string)
	for _, set := range plan.Sets {
		byDay[set.Start] = set.Action + " " + set.Source + ": " + set.Why
	}
	for at, action := range map[time.Time]string{open: `^refound \(archive\)`, sealed: `^copy \(archive\)`, unsent: `^empty .* is taken back`} {
		require.Regexp(t, action, byDay[at.Truncate(day).UnixMilli()])
	}
	testwait.For(t, "the sealed set to have a new member", func() bool {
		status, _ := n.client().Request(t, http.MethodGet, n.instant("count_over_time(m[9d])"), nil, "X-Scope-OrgID", "acme")
		return status == http.StatusOK
	})
	awaitProblem(t, n, "archive/taking", false)
	require.Equal(t, want, exported(t, n, "acme"))
}

func TestProtocol41ADamagedReplicaIsNotGivenUpForAnOlderTail(t *testing.T) {
	t.Parallel()
	s := newSite(t, 1)
	settings := s.settings(1)[0]
	settings.Buckets.Shards = 1
	n, at := s.start(settings)[0], s.clock.Now().Add(-time.Hour)
	write(t, n, "acme", at, fourJobs...)
	backUp(t, n, "old")
	s.store.Set(withoutSets)
	n.flushAll(t)
	write(t, n, "acme", at.Add(time.Second), "x", "y", "z")
	require.NoError(t, n.Close())
	blocks, err := filepath.Glob(filepath.Join(settings.DataDir, "sets/*/*.qdelta"))
	require.NoError(t, err)
	flipByte(t, blocks[0])
	s.store.Set(faultstore.Faults{Fail: 1, Only: ".qlog"})
	n, err = s.launch(t.Context(), settings)
	require.NoError(t, err)
	var plan admin.Recovery
	set, _, _ := strings.Cut(filepath.Base(filepath.Dir(blocks[0])), "-")
	testwait.For(t, "the replica to be opened", func() bool {
		status, _ := n.client().RequestAdmin(t, http.MethodGet, "/api/v1/admin/recover?set="+set, nil)
		return status == http.StatusOK
	})
	n.client().Operate(t, http.MethodPost, "recover?timeout=5s&set="+set, &plan)
	require.Contains(t, plan.Sets[0].Why, "is taken back")
	s.store.Set(faultstore.Faults{})
	awaitProblem(t, n, "archive/taking", false)
	require.Equal(t, strings.Split("abcdxyz", ""), jobsOf(t, n, "acme"))
}

func TestProtocol41AColdSetThatMovesKeepsItsFileUntilTheArchiveIsRead(t *testing.T) {
	t.Parallel()
	testserver.Allow503(t)
	s := newSite(t, 1)
	nodes := s.unreplicated()
	n, at := nodes[0], s.clock.Now().Add(-4*day)
	write(t, n, "acme", at, twelveJobs...)
	n.client().Seal(t, at, nil)
	backUp(t, n, "all")
	s.store.Set(faultstore.Faults{Fail: 1})
	for _, path := range s.objects(n, "sets/*/*.qblock") {
		require.NoError(t, os.Remove(path))
	}
	n.client().Operate(t, http.MethodPost, "policies/alter?policy=default&local_for=1d", nil)
	awaitArchive(t, n, "the day to be cold", func(s admin.ArchiveStatus) bool { return s.Files.Cold.Sets == 3 })
	n.client().Operate(t, http.MethodPost, "nodes/drain?node="+nodes[2].member.identity.Node.Name, nil)
	awaitSealedFiles(t, 0, nodes[2])
	require.Len(t, exported(t, n, "acme"), 12)

	s.store.Set(faultstore.Faults{})
	awaitSealedFiles(t, 0, nodes...)
	n.client().Operate(t, http.MethodPost, "nodes/drain?node="+nodes[1].member.identity.Node.Name, nil)
	testwait.For(t, "the cold sets to move", func() bool {
		for set := range n.meta.Client.Map().SetsOn(nodes[1].member.identity.Node) {
			if set.Cold {
				return false
			}
		}
		return true
	})
	require.Len(t, exported(t, n, "acme"), 12)
}
