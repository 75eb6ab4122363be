package node

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/testing/testserver"
	"github.com/quorate/quorate/internal/testing/testwait"
)

// sendVisits sends a point of the sum visits for the minute before a time. resource has keys and values in turn.
func (n *Node) sendVisits(t *testing.T, temporality int, end time.Time, count int, resource ...string) {
	t.Helper()
	var attributes []string
	for i := 0; i < len(resource); i += 2 {
		attributes = append(attributes, fmt.Sprintf(`{"key":%q,"value":{"stringValue":%q}}`, resource[i], resource[i+1]))
	}
	body := fmt.Sprintf(`{"resourceMetrics":[{"resource":{"attributes":[%s]},"scopeMetrics":[{"metrics":[{"name":"visits","sum":{
		"aggregationTemporality":%d,"dataPoints":[{"startTimeUnixNano":"%d","timeUnixNano":"%d","asInt":"%d"}]}}]}]}]}`,
		strings.Join(attributes, ","), temporality, end.Add(-time.Minute).UnixNano(), end.UnixNano(), count)
	status, text := n.client().Request(t, http.MethodPost, "/v1/metrics", strings.NewReader(body), "Content-Type", "application/json", "X-Scope-OrgID", "acme")
	require.Equal(t, http.StatusOK, status, text)
	require.NotContains(t, text, "errorMessage")
}

func TestDerivedInstancesJoinWithTargetInfo(t *testing.T) {
	t.Parallel()
	s := testserver.Settings(t.TempDir())
	s.MultiTenancy.Enabled = true
	n, now := startNode(t, s), testserver.Now()
	n.client().Operate(t, http.MethodPost, "tenants/limits?all=true&limit=enabled_promql_experimental_functions=info", nil)
	n.sendVisits(t, cumulativeSum, now, 1, "service.name", "shop", "host.name", "a", "os.type", "linux")
	n.sendVisits(t, cumulativeSum, now, 2, "service.name", "shop", "host.name", "b", "os.type", "darwin")
	n.sendVisits(t, cumulativeSum, now, 3, "host.name", "a", "os.type", "windows")
	for _, join := range []string{"visits * on (job, instance) group_left (os_type) target_info", `info(visits, {os_type=~".+"})`} {
		got := n.client().Query(t, "acme", "sum by (os_type) ("+join+")", now.UnixMilli())
		require.ElementsMatch(t, []string{"map[os_type:linux] 1", "map[os_type:darwin] 2", "map[os_type:windows] 3"}, got, join)
	}
}

func TestADeltaThatIsRepeatedAfterAnUpgradeCountsOnce(t *testing.T) {
	t.Parallel()
	s := testserver.Settings(t.TempDir())
	s.MultiTenancy.Enabled, s.Cluster.HoldFormat = true, 17
	n, before := startNode(t, s), testserver.Now().Add(-time.Minute)
	testwait.For(t, "format 17", func() bool { return n.meta.Client.Map().Format() == 17 })
	n.sendVisits(t, deltaSum, before, 3, "host.name", "a")
	require.NoError(t, n.Close())

	s.Cluster.HoldFormat = 0
	n = startNode(t, s)
	var from int64
	testwait.For(t, "instances", func() (begun bool) {
		from, begun = n.meta.Client.Map().InstancesFrom()
		return begun
	})
	n.sendVisits(t, deltaSum, before, 3, "host.name", "a")
	n.sendVisits(t, deltaSum, time.UnixMilli(from), 4, "host.name", "a")
	require.ElementsMatch(t, []string{"map[] 3", "map[instance:a] 4"}, n.client().Query(t, "acme", "sum_over_time(visits[1h])", from))
}
