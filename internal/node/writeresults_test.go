package node

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"
	"github.com/prometheus/prometheus/prompb"
	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/testing/testserver"
)

func (c writeResults) count(protocol writeProtocol, result string) int {
	return int(testutil.ToFloat64(c.requests.WithLabelValues(string(protocol), result)))
}

func TestWritesAreCountedByTheirAnswer(t *testing.T) {
	for code, want := range map[int]string{200: "accepted", 204: "accepted", 400: "rejected", 429: "rejected", 500: "failed", 503: "failed"} {
		t.Run(http.StatusText(code), func(t *testing.T) {
			results, err := newWriteResults(prometheus.NewRegistry())
			require.NoError(t, err)
			handler := results.counted(viaOTLP, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(code) }))
			handler.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, "/", nil))
			require.Equal(t, 1, results.count(viaOTLP, want))
		})
	}
}

func TestABacklogOverTheRateIsNoFailureInAnyProtocol(t *testing.T) {
	t.Parallel()
	var clock testserver.Clock
	n := startNodeAt(t, testserver.Settings(t.TempDir()), clock.Now)
	c := n.client()
	c.Operate(t, http.MethodPost, "tenants/limits?all=true&limit=ingestion_rate=0.001&limit=ingestion_burst_size=1", nil)
	old := clock.Now().Add(-time.Hour)
	for _, at := range []time.Time{clock.Now(), old} {
		c.Write(t, "", map[string]string{"__name__": "m"}, prompb.Sample{Timestamp: at.UnixMilli()})
	}
	const metrics = `{"resourceMetrics":[{"scopeMetrics":[{"metrics":[{"name":"m","gauge":{"dataPoints":[{"timeUnixNano":"%d","asDouble":1}]}}]}]}]}`
	c.Request(t, http.MethodPost, "/v1/metrics", strings.NewReader(fmt.Sprintf(metrics, old.UnixNano())), "Content-Type", "application/json")
	c.Request(t, http.MethodPost, "/write", strings.NewReader(fmt.Sprintf("m value=1 %d\n", old.UnixNano())))
	c.Request(t, http.MethodPost, "/api/v1/import/prometheus", strings.NewReader(fmt.Sprintf("m 1 %d\n", old.UnixMilli())))

	require.NoError(t, n.Close()) // a request is counted after its answer
	for _, protocol := range []writeProtocol{viaRemoteWrite, viaOTLP, viaInflux, viaImport} {
		require.Equal(t, 1, n.listeners.writes.count(protocol, "deferred"), protocol)
		require.Zero(t, n.listeners.writes.count(protocol, "failed"), protocol)
	}
}

func BenchmarkWriteResults(b *testing.B) {
	results, err := newWriteResults(prometheus.NewRegistry())
	require.NoError(b, err)
	handler := results.counted(viaRemoteWrite, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, "/", nil)
	b.ReportAllocs()
	for b.Loop() {
		handler.ServeHTTP(w, r)
	}
}
