package node

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/model/deltamark"
	"github.com/quorate/quorate/internal/testing/testserver"
	"github.com/quorate/quorate/internal/testing/testwait"
	"github.com/quorate/quorate/metasvc/clusterstate"
)

// The temporalities of OTLP.
const deltaSum, cumulativeSum = 1, 2

// sendOrders sends a sum with the values 3 and 5, for the two minutes before a time.
func (n *Node) sendOrders(t *testing.T, tenant string, temporality int, end time.Time) (int, string) {
	t.Helper()
	before := func(minutes int) int64 { return end.Add(-time.Duration(minutes) * time.Minute).UnixNano() }
	secondStart := map[int]int64{deltaSum: before(1), cumulativeSum: before(2)}[temporality]
	body := fmt.Sprintf(`{"resourceMetrics":[{"scopeMetrics":[{"metrics":[{"name":"orders_total","sum":{"isMonotonic":true,"aggregationTemporality":%d,"dataPoints":[
		{"startTimeUnixNano":"%d","timeUnixNano":"%d","asInt":"3"},{"startTimeUnixNano":"%d","timeUnixNano":"%d","asInt":"5"}]}}]}]}]}`,
		temporality, before(2), before(1), secondStart, before(0))
	return n.client().Request(t, http.MethodPost, "/otlp/v1/metrics", strings.NewReader(body), "Content-Type", "application/json", "X-Scope-OrgID", tenant)
}

func TestProtocol52DeltasCountWhateverTheirTenantChooses(t *testing.T) {
	t.Parallel()
	s := testserver.Settings(t.TempDir())
	s.MultiTenancy.Enabled = true
	n, now := startNode(t, s), testserver.Now().Truncate(time.Second)
	send := func(tenant string, temporality, want int) {
		t.Helper()
		status, text := n.sendOrders(t, tenant, temporality, now)
		require.Equal(t, want, status, text)
	}
	increases := func(tenant, want string, headers ...string) {
		t.Helper()
		path := fmt.Sprintf("/api/v1/query?time=%d&query=%s", now.Unix(), url.QueryEscape("sum(increase(orders_total[10m]))"))
		_, text := n.client().Request(t, http.MethodGet, path, nil, append(headers, "X-Scope-OrgID", tenant)...)
		require.Contains(t, text, `,"`+want+`"]`)
	}
	const header = "X-Prometheus-Use-Start-Timestamps"

	send("counters", cumulativeSum, http.StatusOK)
	increases("counters", "3") // the rise by 2, extrapolated by half an interval
	increases("counters", "5", header, "true")
	send("deltas", deltaSum, http.StatusOK)
	increases("deltas", "8")
	increases("counters", "3")

	n.client().Operate(t, http.MethodPost, "tenants/limits?all=true&limit=use_start_timestamps=true", nil)
	increases("counters", "5")
	increases("counters", "3", header, "false")
	increases("deltas", "8", header, "false")

	n.client().Operate(t, http.MethodPost, "tenants/limits?all=true&limit=use_start_timestamps=false", nil)
	n.client().Operate(t, http.MethodPost, "tenants/limits?tenant=deltas&limit=use_start_timestamps=false", nil)
	require.NoError(t, n.Close())
	n = startNode(t, s)
	send("deltas", deltaSum, http.StatusOK) // a copy
	increases("deltas", "8")
	increases("counters", "3")
	increases("counters|deltas", "11")
	ofRule, err := n.reloader.gateway.handlers.Load().queries.Evaluate(t.Context(), "deltas", "increase(orders_total[10m])", now)
	require.NoError(t, err)
	require.InDelta(t, 8, ofRule[0].F, 0)

	n.client().Operate(t, http.MethodPost, "tenants/limits?tenant=deltas&limit=use_start_timestamps=true", nil)
	for _, sources := range [][]string{{"counters"}, {"counters", "deltas"}} { // neither the owner's choice nor another source's counts
		ofRule, err = n.reloader.gateway.handlers.Load().queries.EvaluateSeveral(t.Context(), "deltas", sources, "min(increase(orders_total[10m]))", now)
		require.NoError(t, err)
		require.InDelta(t, 3, ofRule[0].F, 0)
	}
}

func TestDeltasAreMarked(t *testing.T) {
	t.Parallel()
	s := testserver.Settings(t.TempDir())
	s.MultiTenancy.Enabled, s.Cluster.HoldFormat = true, int(quorate.OldestRunnableFormat)
	n := startNode(t, s)
	status, text := n.sendOrders(t, "deltas", deltaSum, testserver.Now())
	require.Equal(t, http.StatusOK, status, text)
	_, text = n.client().Request(t, http.MethodGet, "/api/v1/export?match[]=orders_total", nil, "X-Scope-OrgID", "deltas")
	require.Contains(t, text, `"temporality":"delta"`)
}

func TestProtocol52AnUpgradeKeepsTheAnswersOfUnmarkedDeltas(t *testing.T) {
	t.Parallel()
	s := testserver.Settings(t.TempDir())
	s.MultiTenancy.Enabled, s.Cluster.HoldFormat = true, int(deltamark.PinFormat-1)
	n, now := startNode(t, s), testserver.Now().UnixMilli()
	testwait.For(t, "the old format", func() bool { return n.meta.Client.Map().Format() == deltamark.PinFormat-1 })
	send := func(name string) {
		line := fmt.Sprintf(`{"metric":{"__name__":%q},"values":[3,5],"timestamps":[%d,%d],"start_timestamps":[%d,%d],"deltas":true}`,
			name, now-1000, now, now-2000, now-1000)
		status, text := n.client().Request(t, http.MethodPost, "/api/v1/import", strings.NewReader(line), "X-Scope-OrgID", "acme")
		require.Equal(t, http.StatusNoContent, status, text)
	}
	increase := func(name string) []string { return n.client().Query(t, "acme", "increase("+name+"[1m])", now) }
	send("old")
	require.Equal(t, []string{"map[] 8"}, increase("old"))
	require.NoError(t, n.Close())

	s.Cluster.HoldFormat = 0
	n = startNode(t, s)
	testwait.For(t, "the new format", func() bool { return n.meta.Client.Map().IdentitiesFrom() != clusterstate.NotBegun })
	send("old") // a repetition
	send("new")
	require.Equal(t, []string{"map[] 8"}, increase("old"))
	_, l, err := n.limits.of(t.Context(), "acme")
	require.NoError(t, err)
	require.False(t, l.StartTimestamps)
	require.Greater(t, l.Deltas.UnmarkedUntil, now)
	require.LessOrEqual(t, l.Deltas.UnmarkedUntil, now+time.Hour.Milliseconds())

	n.client().Operate(t, http.MethodPost, "tenants/limits?tenant=acme&limit=use_start_timestamps=false", nil)
	require.Equal(t, []string{"map[] 8"}, increase("old"))
	require.Equal(t, []string{"map[] 8"}, increase("new"))
}
