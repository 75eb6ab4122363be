package node

import (
	"fmt"
	"math"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/value"
	"github.com/prometheus/prometheus/prompb"
	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/testing/testserver"
	"github.com/quorate/quorate/internal/testing/testwait"
)

func startInNewestFormat(t *testing.T, dir string) *Node {
	t.Helper()
	s := testserver.Settings(dir)
	s.MultiTenancy.Enabled = true
	n := startNode(t, s)
	testwait.For(t, "the newest format", func() bool { return n.meta.Client.Map().Format() == quorate.NewestFormat })
	return n
}

// exportLoad sends a gauge and a classic histogram, and returns the answer.
func (n *Node) exportLoad(t *testing.T, attribute string, start, at time.Time, count int) string {
	t.Helper()
	times := fmt.Sprintf(`"startTimeUnixNano":"%d","timeUnixNano":"%d"`, start.UnixNano(), at.UnixNano())
	body := fmt.Sprintf(`{"resourceMetrics":[{"resource":{"attributes":[{"key":%q,"value":{"stringValue":"shop"}}]},"scopeMetrics":[{"metrics":[
		{"name":"load","gauge":{"dataPoints":[{%s,"asInt":"1"}]}},
		{"name":"wait","histogram":{"aggregationTemporality":2,"dataPoints":[{%[2]s,"count":"%[3]d","sum":%[3]d,"explicitBounds":[1],"bucketCounts":["%[3]d","0"]}]}}
	]}]}]}`, attribute, times, count)
	status, text := n.client().Request(t, http.MethodPost, "/v1/metrics", strings.NewReader(body), "Content-Type", "application/json", "X-Scope-OrgID", "acme")
	require.Equal(t, http.StatusOK, status, text)
	return text
}

func TestProtocol51AServiceKeepsItsWriterOverAFlushAndARestart(t *testing.T) {
	t.Parallel()
	dir, now := t.TempDir(), testserver.Now()
	n, start := startInNewestFormat(t, dir), now.Add(-time.Hour)
	require.NotContains(t, n.exportLoad(t, "service.name", start, now.Add(-2*time.Minute), 100), "errorMessage")
	n.flushAll(t)
	require.NoError(t, n.Close())

	n = startInNewestFormat(t, dir)
	answer := n.exportLoad(t, "service.name", start.Add(time.Second), now.Add(-time.Minute), 5)
	require.Regexp(t, `"rejectedDataPoints": ?"?1\b`, answer)
	require.Contains(t, answer, "service.instance.id")
	require.NotContains(t, n.exportLoad(t, "service.name", start, now, 101), "errorMessage")
	for query, want := range map[string]string{
		"count_over_time(load[5m])": "3", "sum_over_time(wait_sum[5m])": "201", "sum_over_time(wait_count[5m])": "201", "sum_over_time(wait_bucket[5m])": "402",
	} {
		require.Equal(t, []string{"map[] " + want}, n.client().Query(t, "acme", "sum("+query+")", now.UnixMilli()), query)
	}
}

func TestProtocol51TheStartOfAReceiverMayMoveByASecond(t *testing.T) {
	t.Parallel()
	n, now := startInNewestFormat(t, t.TempDir()), testserver.Now()
	for i, moved := range []time.Duration{0, time.Second, 0} {
		require.NotContains(t, n.exportLoad(t, "host.name", now.Add(moved-time.Hour), now.Add(time.Duration(i-2)*time.Minute), i), "errorMessage")
	}
}

func TestProtocol51OnlyALiveSendersMarkerIsDropped(t *testing.T) {
	t.Parallel()
	n, zero := startInNewestFormat(t, t.TempDir()), testserver.Now().Add(-2*time.Minute).UnixMilli()
	for header, isDropped := range map[string]bool{"X-Nothing": true, quorate.ForwardedHeader: false} {
		series := prompb.TimeSeries{Labels: []prompb.Label{{Name: "__name__", Value: "up"}, {Name: "by", Value: header}}}
		for _, seconds := range []int64{30, 45, 60, 75, 87, 102} {
			series.Samples = append(series.Samples, prompb.Sample{Timestamp: zero + 1000*seconds, Value: 1})
		}
		marker := prompb.Sample{Timestamp: zero + 90_000, Value: math.Float64frombits(value.StaleNaN)}
		for _, samples := range [][]prompb.Sample{series.Samples, {marker}} {
			series.Samples = samples
			status, text := n.client().Send(t, "/api/v1/write", []prompb.TimeSeries{series}, "X-Scope-OrgID", "acme", header, "1")
			require.Equal(t, http.StatusNoContent, status, text)
		}
		found := n.client().Query(t, "acme", fmt.Sprintf("up{by=%q}", header), marker.Timestamp)
		require.Equal(t, isDropped, len(found) == 1, header)
	}
}
