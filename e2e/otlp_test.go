package e2e

import (
	"bytes"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"go.opentelemetry.io/collector/pdata/pmetric"
	"go.opentelemetry.io/collector/pdata/pmetric/pmetricotlp"

	"github.com/quorate/quorate/internal/testing/testmetrics"
	"github.com/quorate/quorate/internal/testing/testport"
)

// The same OpenTelemetry metrics go to the server and to a real Prometheus. Both must have
// the same series, samples, histograms and exemplars.
func TestOpenTelemetryMetricsEqualPrometheus(t *testing.T) {
	quorate, prometheus := startServer(t, "").url(""), startOTLPReceiver(t)
	begun, now := exportRounds(t, 20, func(m pmetric.Metrics) {
		export(t, quorate+"/api/v1/otlp/v1/metrics", m)
		export(t, prometheus+"/api/v1/otlp/v1/metrics", m)
	})
	compareMetrics(t, begun, now, prometheus, quorate)
}

// exportRounds passes the metrics of two services, as they report them every 15 s until now.
func exportRounds(t *testing.T, rounds int, export func(pmetric.Metrics)) (begun, now time.Time) {
	t.Helper()
	now = time.Now()
	begun = now.Add(-15 * time.Second * time.Duration(rounds))
	for i := 1; i <= rounds; i++ {
		m := pmetric.NewMetrics()
		for _, instance := range []string{"a", "b"} {
			testmetrics.AddEveryType(testmetrics.AddResource(m, instance), begun, begun.Add(15*time.Second*time.Duration(i)), i)
		}
		export(m)
	}
	return begun, now
}

// export sends metrics, all of which must be stored.
func export(t *testing.T, url string, m pmetric.Metrics) {
	t.Helper()
	body, err := pmetricotlp.NewExportRequestFromMetrics(m).MarshalProto()
	if err != nil {
		t.Fatal(err)
	}
	r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, url, bytes.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Content-Type", "application/x-protobuf")
	status, text := do(t, r)
	response := pmetricotlp.NewExportResponse()
	if err := response.UnmarshalProto(text); err != nil || status != http.StatusOK || response.PartialSuccess().ErrorMessage() != "" {
		t.Fatalf("%s: %d %s", url, status, text)
	}
}

// compareMetrics compares everything that the servers have of a time.
func compareMetrics(t *testing.T, begun, now time.Time, prometheus, quorate string) {
	t.Helper()
	// A new native histogram that comes by remote write 1.0 has its first exemplar here, but
	// not in Prometheus, so only those sent by OTLP are compared.
	for _, q := range []question{
		{path: "/api/v1/query", params: params("query", fmt.Sprintf(`{__name__!=""}[%ds]`, int(now.Sub(begun).Seconds())+60), "time", seconds(now.Add(time.Second)))},
		{path: "/api/v1/query_exemplars", params: params("query", `{__name__!="",by=""}`, "start", seconds(begun), "end", seconds(now))},
		{path: "/api/v1/query", params: params("query", `rate(http_requests_total{by=""}[5m]) * on (job, instance) group_left (host_name) target_info{by=""}`, "time", seconds(now))},
		{path: "/api/v1/query", params: params("query", `histogram_quantile(0.9, rate(http_size_bytes[5m]))`, "time", seconds(now))},
	} {
		if problem := compare(t, q, prometheus, quorate); problem != "" {
			t.Errorf("%v: %s", q.params, problem)
		}
	}
	t.Logf("compared %d series with %d samples in the last hour", len(query(t, quorate, `{__name__!=""}`, now)), countSamples(t, quorate, `{__name__!=""}`))
}

// startOTLPReceiver starts a real Prometheus that takes metrics and scrapes nothing.
func startOTLPReceiver(t *testing.T) (url string) {
	t.Helper()
	binary, _ := buildPrometheus(t)
	dir, address := t.TempDir(), testport.FreeAddress(t)
	if err := os.WriteFile(filepath.Join(dir, "prometheus.yml"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	startProcess(t, "prometheus", dir, binary, "--config.file=prometheus.yml", "--web.listen-address="+address,
		"--web.enable-otlp-receiver", "--web.enable-remote-write-receiver", "--enable-feature=exemplar-storage").
		waitReady(t, "http://"+address+"/-/ready")
	return "http://" + address
}
