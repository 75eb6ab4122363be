package node

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/prometheus/prompb"
	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/testing/testserver"
	"github.com/quorate/quorate/internal/testing/testwait"
)

// importPods imports some hours of pods that are replaced every hour, with 6 samples each.
func importPods(t *testing.T, n *Node, metric string, from time.Time, hours, pods int) (int, string) {
	t.Helper()
	var lines strings.Builder
	for pod := range pods {
		for i := range 6 * hours {
			at := from.Add(time.Duration(i) * 10 * time.Minute)
			fmt.Fprintf(&lines, "%s{pod=\"%d-%d\"} 1 %d\n", metric, from.Unix()/3600+int64(i/6), pod, at.UnixMilli())
		}
	}
	return testserver.Ask(t, "an import", func() (int, string) {
		return n.client().Request(t, http.MethodPost, "/api/v1/import/prometheus", strings.NewReader(lines.String()))
	})
}

func TestProtocol29ABacklogIsJudgedAtItsOwnTimeInEveryKindOfSet(t *testing.T) {
	t.Parallel()
	testserver.Allow503(t)
	founders := testserver.Founders(t, 3)
	for i := range founders {
		founders[i].Buckets.Shards = 2
	}
	nodes := startNodes(t, founders...)
	c, now := nodes[0].client(), testserver.Now()
	c.Operate(t, http.MethodPost, "tenants/limits?all=true&limit=max_global_series_per_user=50&limit=max_global_series_per_metric=40", nil)
	for _, n := range nodes {
		testwait.For(t, "the limits on every node", func() bool { return len(n.meta.Client.Map().Cluster.Overrides) == 2 })
	}
	live := func(i int) int {
		status, _ := testserver.Ask(t, "a write", func() (int, string) {
			return c.Write(t, "", map[string]string{"__name__": fmt.Sprint("live", i)}, prompb.Sample{Timestamp: now.UnixMilli()})
		})
		return status
	}
	for i := range 50 {
		require.Equal(t, http.StatusNoContent, live(i))
	}
	deliver := func(metric string, from time.Time) {
		t.Helper()
		for hour := range 4 { // in the order of time
			status, text := importPods(t, nodes[hour%3], metric, from.Add(time.Duration(hour)*time.Hour), 1, 20)
			require.Equal(t, http.StatusNoContent, status, text)
		}
		status, text := importPods(t, nodes[1], metric, from.Add(4*time.Hour), 5, 20) // series by series
		require.Equal(t, http.StatusNoContent, status, text)
		require.Equal(t, []string{"map[] 1080"}, c.Query(t, "", "sum(count_over_time("+metric+"[3d]))", now.UnixMilli()))

		for _, flood := range []string{"_a", "_b", "_c"} {
			status, text = importPods(t, nodes[2], metric+flood, from.Add(10*time.Hour), 1, 300)
			require.Equal(t, http.StatusBadRequest, status, text)
		}
		flooded := c.Query(t, "", `count({__name__=~"`+metric+`_."})`, from.Add(10*time.Hour).UnixMilli())
		require.Equal(t, []string{"map[] 100"}, flooded, "each of two sets takes a small limit as a whole")
	}
	today := now.Truncate(day)
	deliver("today", today)
	deliver("on_demand", today.Add(-day))
	c.Seal(t, today.Add(-day), nil)
	deliver("overlay", today.Add(-day/2))
	require.Equal(t, http.StatusBadRequest, live(50))
}

func TestAnOldBucketDividesALimitAmongItsOwnSets(t *testing.T) {
	t.Parallel()
	s := testserver.Settings(t.TempDir())
	n := startNode(t, s)
	n.client().WriteJobs(t, testserver.Now(), 1) // today has two sets
	require.NoError(t, n.Close())
	s.Buckets.Shards = 1
	n = startNode(t, s)
	n.client().Operate(t, http.MethodPost, "tenants/limits?all=true&limit=max_global_series_per_metric=100", nil)
	testwait.For(t, "the changed policy", func() bool { return n.meta.Client.Map().Policy(1).Shards == 1 })
	status, text := importPods(t, n, "m", testserver.Now().Add(-2*day), 1, 100)
	require.Equal(t, http.StatusNoContent, status, text)
	status, text = importPods(t, n, "m", testserver.Now().Add(-3*day), 1, 101)
	require.Equal(t, http.StatusBadRequest, status, text)
}
