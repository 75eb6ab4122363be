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

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/testing/testserver"
	"github.com/quorate/quorate/internal/testing/testwait"
)

func (c writeResults) count(protocol writeProtocol, result string) int {
	return int(testutil.ToFloat64(c.requests.WithLabelValues(string(protocol), result)))
}

func TestWritesAreCountedByTheirAnswer(t *testing.T) {
	for code, want := range map[int]string{200: "accepted", 204: "accepted", 400: "rejected", 401: "rejected", 500: "failed", 503: "failed"} {
		t.Run(http.StatusText(code), func(t *testing.T) {
			results, err := newWriteResults(prometheus.NewRegistry(), time.Now)
			require.NoError(t, err)
			handler := results.counted(viaOTLP, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(code) }))
			handler.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, "/", nil))
			require.Equal(t, 1, results.count(viaOTLP, want))
			require.Equal(t, code == http.StatusUnauthorized, len(results.denied()) == 1)
		})
	}
}

func TestAWriteOverTheRateIsNoFailureInAnyProtocol(t *testing.T) {
	t.Parallel()
	var clock testserver.Clock
	n := startNodeAt(t, testserver.Settings(t.TempDir()), clock.Now)
	c := n.client()
	c.Operate(t, http.MethodPost, "tenants/limits?all=true&limit=ingestion_rate=0.001&limit=ingestion_burst_size=1", nil)
	now := clock.Now()
	for range 2 {
		c.Write(t, "", map[string]string{"__name__": "m"}, prompb.Sample{Timestamp: now.UnixMilli()})
	}
	const metrics = `{"resourceMetrics":[{"scopeMetrics":[{"metrics":[{"name":"m","gauge":{"dataPoints":[{"timeUnixNano":"%d","asDouble":1}]}}]}]}]}`
	c.Request(t, http.MethodPost, "/v1/metrics", strings.NewReader(fmt.Sprintf(metrics, now.UnixNano())), "Content-Type", "application/json")
	c.Request(t, http.MethodPost, "/write", strings.NewReader(fmt.Sprintf("m value=1 %d\n", now.UnixNano())))
	c.Request(t, http.MethodPost, "/api/v1/import/prometheus", strings.NewReader(fmt.Sprintf("m 1 %d\n", now.UnixMilli())))

	require.NoError(t, n.Close()) // a request is counted after its answer
	for _, protocol := range []writeProtocol{viaRemoteWrite, viaOTLP, viaInflux, viaImport} {
		require.Equal(t, 1, n.listeners.writes.count(protocol, "deferred"), protocol)
		require.Zero(t, n.listeners.writes.count(protocol, "failed"), protocol)
	}
}

func BenchmarkWriteResults(b *testing.B) {
	results, err := newWriteResults(prometheus.NewRegistry(), time.Now)
	require.NoError(b, err)
	handler := results.counted(viaRemoteWrite, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, "/", nil)
	b.ReportAllocs()
	for b.Loop() {
		handler.ServeHTTP(w, r)
	}
}

func TestWritesThatKeepBeingDeniedAreInTheStatus(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		needsToken bool
		path       string
		want       int
	}{
		"without a token":   {true, "/api/v1/write", http.StatusUnauthorized},
		"an unknown tenant": {false, "/api/v1/write", http.StatusNotFound},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var clock testserver.Clock
			settings := testserver.Settings(t.TempDir())
			settings.Access.Required, settings.MultiTenancy.CreateTenants = c.needsToken, false
			n := startNodeAt(t, settings, clock.Now)
			for range 3 {
				clock.Move(16 * time.Second)
				series := []prompb.TimeSeries{{Labels: []prompb.Label{{Name: "__name__", Value: "m"}}, Samples: []prompb.Sample{{Timestamp: clock.Now().UnixMilli()}}}}
				status, text := n.client().Send(t, c.path, series, tenantHeader, "shop", quorate.RemoteWriteVersionHeader, "0.1.0")
				require.Equal(t, c.want, status, text)
			}
			n.awaitAdminText(t, "problems", fmt.Sprint("Writes keep getting a ", c.want))
		})
	}
}

func TestPrometheusIsNotHeldWithoutAMajority(t *testing.T) {
	t.Parallel()
	nodes := startNodes(t, testserver.Founders(t, 3)...)
	series := []prompb.TimeSeries{{Labels: []prompb.Label{{Name: "__name__", Value: "m"}}, Samples: []prompb.Sample{{Timestamp: testserver.Now().UnixMilli()}}}}
	send := func() (int, string) {
		return nodes[0].client().Send(t, "/api/v1/write", series, "User-Agent", "Prometheus/3.5.0", quorate.RemoteWriteVersionHeader, "0.1.0")
	}
	testwait.For(t, "a first write", func() bool { status, _ := send(); return status == http.StatusNoContent })
	require.NoError(t, nodes[1].Close())
	require.NoError(t, nodes[2].Close())
	testwait.For(t, "the end of a hold", func() bool {
		status, text := send()
		require.Equal(t, http.StatusServiceUnavailable, status, text)
		return strings.Contains(text, "the write has waited too long")
	})
}
