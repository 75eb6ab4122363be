package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/klauspost/compress/s2"
	"github.com/prometheus/prometheus/model/histogram"
	writev2 "github.com/prometheus/prometheus/prompb/io/prometheus/write/v2"
	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/model/deltamark"
	"github.com/quorate/quorate/internal/model/writepath"
)

// newSiteBeforeMarks starts a site that answers as a release with deltas, but without marks.
func newSiteBeforeMarks(t *testing.T) *site {
	t.Helper()
	s := newSite(t, true)
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: s.HTTP})
	proxy.ModifyResponse = func(r *http.Response) error {
		if r.Header.Get(writepath.DeltasHeader) != "" {
			r.Header.Set(writepath.DeltasHeader, "1")
		}
		return nil
	}
	front := httptest.NewServer(proxy)
	t.Cleanup(front.Close)
	s.HTTP = front.Listener.Addr().String()
	return s
}

func TestAnImportSendsNoMarksToAServerThatDoesNotKnowThem(t *testing.T) {
	t.Parallel()
	from, to := newSite(t, true), newSiteBeforeMarks(t)
	end := from.clock.Now().UnixMilli()
	from.sendOTLP(t, otlpDeltas("shop", "a", end-2000, end-1000, 3), otlpDeltas("shop", "a", end-2000, end, 4))

	_, err := to.take(t, "http://"+from.HTTP, fmt.Sprint("--from=", end/1000-5), fmt.Sprint("--to=", end/1000+1), "--source-tenant=source", "--tenant=server")
	require.NoError(t, err)
	require.Equal(t, []string{"map[instance:a job:shop] 7"}, to.Query(t, "server", "increase(jobs[1m])", end))

	require.NoError(t, from.node.Close())
	_, err = to.take(t, from.settings.DataDir, "--source-tenant=source", "--tenant=salvaged", "--continue-on-error")
	require.ErrorContains(t, err, "upgrade the receiving cluster")
	require.NotContains(t, fmt.Sprint(to.exported(t, "salvaged")), "jobs")
}

func TestOnlyCopiesOfDeltasKeepTheirMarks(t *testing.T) {
	t.Parallel()
	s := newSite(t, true)
	s.setLimits(t, "use_start_timestamps=true")
	end := s.clock.Now().UnixMilli()
	start := deltamark.Mark(end-1000, deltamark.UnknownSender)
	body, err := (&writev2.Request{Symbols: []string{"", "__name__", "jobs", "sizes"}, Timeseries: []writev2.TimeSeries{
		{LabelsRefs: []uint32{1, 2}, Samples: []writev2.Sample{{StartTimestamp: start, Timestamp: end, Value: 1}}},
		{LabelsRefs: []uint32{1, 3}, Histograms: []writev2.Histogram{writev2.FromIntHistogram(start, end, &histogram.Histogram{})}},
	}}).Marshal()
	require.NoError(t, err)
	for tenant, header := range map[string]string{"copy": "X-Quorate-Deltas", "starts": "X-Quorate-Start-Timestamps", "plain": "X-Other"} {
		require.Equal(t, http.StatusNoContent, s.ask(t, tenant, http.MethodPost, "/api/v1/write", string(s2.EncodeSnappy(nil, body)),
			"Content-Type", "application/x-protobuf;proto=io.prometheus.write.v2.Request", "Content-Encoding", "snappy", header, "1").StatusCode)
	}
	line := fmt.Sprintf(`{"metric":{"__name__":"jobs"},"values":[1],"timestamps":[%d],"start_timestamps":[%d]}`, end, start)
	require.Equal(t, http.StatusNoContent, s.ask(t, "lines", http.MethodPost, "/api/v1/import", line).StatusCode)

	for _, tenant := range []string{"copy", "starts", "plain", "lines"} {
		lines := s.exported(t, tenant)
		require.NotEmpty(t, lines)
		for _, line := range lines {
			require.Contains(t, line, fmt.Sprintf(`"start_timestamps":[%d]`, end-1000), tenant)
			require.Equal(t, tenant == "copy", strings.Contains(line, "temporality"), "%s: %s", tenant, line)
		}
	}
}

func TestAnExportKeepsTheStartsOfLongDeltas(t *testing.T) {
	t.Parallel()
	s := newSite(t, true)
	const hour = 3600_000
	began := s.clock.Now().Truncate(24 * time.Hour).Add(-28*time.Hour + 10*time.Minute).UnixMilli()
	for end := began + hour; end <= began+8*hour; end += hour {
		s.sendOTLP(t, otlpDeltas("usual", "a", end-hour, end, 60), otlpDeltas("kept", "a", began, end, 60))
	}
	dir := t.TempDir()
	_, err := tool(t, "export", "--url="+s.HTTP, "--tenant=source", fmt.Sprint("--from=", began/1000), fmt.Sprint("--to=", (began+9*hour)/1000), "--output="+dir)
	require.NoError(t, err)
	_, err = s.take(t, dir, "--tenant=blocks")
	require.NoError(t, err)
	for end := began + 2*hour; end <= began+8*hour; end += hour {
		for _, query := range []string{"increase(jobs[100m])", "histogram_count(increase(weights[100m]))"} {
			want := s.Query(t, "source", query, end)
			require.Len(t, want, 2)
			require.Equal(t, want, s.Query(t, "blocks", query, end), query)
		}
	}
}
