package main

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/deltamark"
	"github.com/quorate/quorate/internal/testing/testserver"
)

// newSiteBeforeMarks starts a site whose format has deltas, but no marks.
func newSiteBeforeMarks(t *testing.T) *site {
	t.Helper()
	s := &site{settings: testserver.Settings(t.TempDir()), clock: new(testserver.Clock)}
	s.settings.NodeName, s.settings.MultiTenancy.Enabled, s.settings.Buckets.Shards = "n1", true, 1
	s.settings.Cluster.HoldFormat = int(deltamark.Format - 1)
	s.start(t)
	return s
}

func TestAnImportSendsNoMarksToAServerThatDoesNotKnowThem(t *testing.T) {
	t.Parallel()
	from, to := newSite(t, true), newSiteBeforeMarks(t)
	from.allowDeltas(t, "--all")
	to.allowDeltas(t, "--all")
	end := from.clock.Now().UnixMilli()
	from.sendOTLP(t, otlpDeltas("shop", "a", end-2000, end-1000, 3), otlpDeltas("shop", "a", end-2000, end, 4))

	_, err := to.take(t, "http://"+from.HTTP, fmt.Sprint("--from=", end/1000-5), fmt.Sprint("--to=", end/1000+1), "--source-tenant=source", "--tenant=server")
	require.NoError(t, err)
	require.Equal(t, []string{"map[job:shop] 7"}, to.Query(t, "server", "increase(jobs[1m])", end))

	require.NoError(t, from.node.Close())
	_, err = to.take(t, from.settings.DataDir, "--source-tenant=source", "--tenant=salvaged", "--continue-on-error")
	require.ErrorContains(t, err, "need a Quorate with format 17")
	require.NotContains(t, fmt.Sprint(to.exported(t, "salvaged")), "jobs")
}
