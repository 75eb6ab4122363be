package node

import (
	"net/http"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/archive"
	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/ops/verify"
	"github.com/quorate/quorate/internal/testing/faultstore"
	"github.com/quorate/quorate/internal/testing/testserver"
	"github.com/quorate/quorate/internal/testing/testwait"
	"github.com/quorate/quorate/metasvc/clusterstate"
)

// recordLostFiles records, for each sealed set, a file that nobody has. The node's own files become
// substitutes, as if another member had replaced them and were lost now.
func recordLostFiles(t *testing.T, n *Node) {
	t.Helper()
	for _, set := range n.meta.Client.Map().Sets() {
		if set.Sealed == nil {
			continue
		}
		lost := set.Sealed.File
		lost.Hash[0]++
		require.NoError(t, n.meta.Client.ReplaceFile(t.Context(), clusterstate.ReplaceFile{
			Set: set.ID, Replica: set.Members[0].Replica, Before: set.Sealed.File.Hash, Checksum: set.Sealed.Checksum, File: lost,
		}))
	}
}

func TestProtocol14SubstitutesAreVerifiedMergedArchivedAndRestored(t *testing.T) {
	t.Parallel()
	testserver.Allow503(t)
	s := newSite(t, 1)
	settings := s.settings(1)[0]
	n := s.start(settings)[0]
	awaitArchive(t, n, "a point", isCurrent)
	s.store.Set(faultstore.Faults{Fail: 1})
	s.writeDays(n, "acme", 2)
	want := exported(t, n, "acme")
	recordLostFiles(t, n)
	require.NoError(t, n.Close())

	report, err := verify.Run(t.Context(), verify.Config{Dir: settings.DataDir})
	require.NoError(t, err)
	require.Empty(t, report.Problems)
	require.Len(t, slices.DeleteFunc(report.Replicas, func(r verify.Replica) bool { return r.State != verify.StateSealed }), 4)

	s.store.Set(faultstore.Faults{})
	n = s.start(settings)[0]
	require.Equal(t, want, exported(t, n, "acme"))
	late := s.clock.Now().Add(-3*day + time.Second)
	deleteJob(t, n, "acme", "a")
	write(t, n, "acme", late, "b", "c", "d")
	n.client().Seal(t, late, nil)
	want = exported(t, n, "acme")
	require.Len(t, want, 12)

	// The files of the other day are recorded again when their fetches have failed for some minutes.
	failures, seen := regexp.MustCompile(`(?m)^quorate_node_fetch_failures_total.*`), []string(nil)
	testwait.For(t, "all files to be archived", func() bool {
		_, metrics := n.client().Request(t, http.MethodGet, "/metrics", nil)
		if now := failures.FindAllString(metrics, -1); !slices.Equal(now, seen) {
			seen = now
			s.clock.Move(6 * time.Minute)
		}
		return archive.Count(n.meta.Client.Map()).Waiting.Sets == 0
	})
	backUp(t, n, "whole")
	require.NoError(t, n.Close())
	require.Equal(t, want, exported(t, s.start(s.restoring(1, config.Restore{})...)[0], "acme"))
}
