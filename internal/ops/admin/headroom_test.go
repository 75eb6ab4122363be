package admin_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/ops/admin"
	"github.com/quorate/quorate/internal/ops/problems"
	"github.com/quorate/quorate/internal/testing/testserver"
	"github.com/quorate/quorate/internal/testing/testwait"
)

func TestASpareNodeThatIsTooSmallIsReportedAndGetsNoReplicaByHand(t *testing.T) {
	t.Parallel()
	testserver.Allow503(t)
	settings := testserver.Founders(t, 4)
	for i := range settings {
		settings[i].Cluster.Expect, settings[i].Buckets.Shards = 3, 1
		settings[i].Cluster.Join = settings[0].Peer.Listen + "," + settings[1].Peer.Listen + "," + settings[2].Peer.Listen
	}
	settings[3].MemoryBytes = 64 * config.MiB // 19 MiB for series
	n := startNodes(t, testserver.Now, settings[:3]...)[0]
	var series strings.Builder
	now := testserver.Now().UnixMilli()
	for i := range 12_000 {
		fmt.Fprintf(&series, "requests_total{url=\"%01000d\"} 1 %d\n", i, now)
	}
	status, text := testserver.Ask(t, "an import", func() (int, string) {
		return n.Request(t, http.MethodPost, "/api/v1/import/prometheus", strings.NewReader(series.String()))
	})
	require.Equal(t, http.StatusNoContent, status, text)
	startNode(t, settings[3], testserver.Now)

	testwait.Until(t, "the warning", func() error {
		list := get[[]problems.Problem](t, n, "problems")
		if !slices.ContainsFunc(list, func(p problems.Problem) bool { return p.ID == "redundancy/headroom" }) {
			return fmt.Errorf("the problems are %+v", list)
		}
		return nil
	})

	// The last planned set is empty, but will get the same series.
	sets := get[[]admin.Set](t, n, "cluster/sets")
	planned := slices.MaxFunc(sets, func(a, b admin.Set) int { return strings.Compare(a.Start, b.Start) }).Set
	replica := awaitSet(t, n, planned, "the set to be well", allWell).Replicas[0].Replica
	for _, command := range []string{"members?add=node-4&set=%d&remove=%d", "repair?node=node-4&set=%d&replica=%d"} {
		status, text := testserver.Ask(t, "a move", func() (int, string) {
			return n.RequestAdmin(t, http.MethodPost, "/api/v1/admin/sets/"+fmt.Sprintf(command, planned, replica), nil)
		})
		require.Equal(t, http.StatusBadRequest, status, text)
		require.Contains(t, text, "does not fit on node node-4")
	}
}
