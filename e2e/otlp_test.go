package e2e

import (
	"bytes"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"go.opentelemetry.io/collector/pdata/pmetric"
	"go.opentelemetry.io/collector/pdata/pmetric/pmetricotlp"

	"github.com/quorate/quorate/internal/testing/testmetrics"
	"github.com/quorate/quorate/internal/testing/testport"
	"github.com/quorate/quorate/internal/testing/testwait"
)

// The same OpenTelemetry metrics go to the server and to a real Prometheus. Both must have
// the same series, samples, histograms and exemplars.
func TestOpenTelemetryMetricsEqualPrometheus(t *testing.T) {
	t.Run("sent as an SDK does", func(t *testing.T) {
		quorate, prometheus := startServer(t, "").url(""), startOTLPReceiver(t)
		begun, now := exportRounds(t, 20, func(m pmetric.Metrics) {
			export(t, quorate+"/api/v1/otlp/v1/metrics", m)
			export(t, prometheus+"/api/v1/otlp/v1/metrics", m)
		})
		compareMetrics(t, begun, now, prometheus, quorate)
	})
	if !soaking() && os.Getenv("QUORATE_COLLECTOR") == "" {
		return // a collector takes minutes to build
	}
	t.Run("by the documented configuration", func(t *testing.T) {
		page, err := os.ReadFile("../docs/otlp.md")
		if err != nil {
			t.Fatal(err)
		}
		_, text, _ := strings.Cut(string(page), "```yaml\n")
		text, _, _ = strings.Cut(text, "```")
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, "collector.yml"), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		p := startProcess(t, "collector", dir, buildCollector(t), "validate", "--config=file:collector.yml")
		if code := p.exitCode(t); code != 0 || !strings.Contains(text, "endpoint:") {
			t.Errorf("a collector does not take it: exit code %d", code)
		}
	})
	t.Run("sent by each exporter of a collector", func(t *testing.T) {
		quorate, prometheus := startServer(t, "").url(""), startOTLPReceiver(t)
		collector := startCollector(t, quorate, prometheus)
		begun, now := exportRounds(t, inForm(20, 500), func(m pmetric.Metrics) {
			addDelta(m.ResourceMetrics().At(0).ScopeMetrics().At(0).Metrics())
			export(t, collector+"/v1/metrics", m)
		})
		compareMetrics(t, begun, now, prometheus, quorate)
		for _, by := range []string{"", "remote_write"} {
			want := float64(3 * inForm(20, 500))
			if got, err := number(t, quorate, fmt.Sprintf(`jobs_total{by=%q}`, by), now); err != nil || got != want {
				t.Errorf("deltas sent by %q are %v in all, %v; want %v", by, got, err, want)
			}
		}
	})
}

// addDelta adds a counter that has grown by 3 since the last time, to metrics that begin with
// a gauge.
func addDelta(to pmetric.MetricSlice) {
	now := to.At(0).Gauge().DataPoints().At(0).Timestamp() //nolint:promlinter // not a metric of this server
	sum := testmetrics.Add(to, "jobs", "").SetEmptySum()
	sum.SetIsMonotonic(true)
	sum.SetAggregationTemporality(pmetric.AggregationTemporalityDelta)
	p := sum.DataPoints().AppendEmpty()
	p.SetStartTimestamp(now - 15e9)
	p.SetTimestamp(now)
	p.SetIntValue(3)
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

// collectorYAML sends everything to both servers. Without queues, a request to the collector
// ends when both have answered.
const collectorYAML = `
receivers: {otlp: {protocols: {http: {endpoint: %[1]q}}}}
processors: {deltatocumulative: {}}
exporters:
  otlphttp/quorate: {endpoint: "%[2]s/api/v1/otlp", sending_queue: {enabled: false}}
  otlphttp/prometheus: {endpoint: "%[3]s/api/v1/otlp", sending_queue: {enabled: false}}
  prometheusremotewrite/quorate: &write
    endpoint: "%[2]s/api/v1/write"
    external_labels: {by: remote_write}
    remote_write_queue: {enabled: false}
    target_info: {enabled: true}
  prometheusremotewrite/prometheus: {<<: *write, endpoint: "%[3]s/api/v1/write"}
service:
  telemetry: {metrics: {level: none}}
  pipelines:
    metrics:
      receivers: [otlp]
      processors: [deltatocumulative]
      exporters: [otlphttp/quorate, otlphttp/prometheus, prometheusremotewrite/quorate, prometheusremotewrite/prometheus]
`

// startCollector starts a real collector and returns the URL of its receiver.
func startCollector(t *testing.T, quorate, prometheus string) (url string) {
	t.Helper()
	dir, address := t.TempDir(), testport.FreeAddress(t)
	if err := os.WriteFile(filepath.Join(dir, "collector.yml"), fmt.Appendf(nil, collectorYAML, address, quorate, prometheus), 0o600); err != nil {
		t.Fatal(err)
	}
	startProcess(t, "collector", dir, buildCollector(t), "--config=file:collector.yml")
	testwait.Until(t, "the collector to listen", every(50*time.Millisecond, func() error {
		connection, err := new(net.Dialer).DialContext(t.Context(), "tcp", address)
		if err != nil {
			return err
		}
		return connection.Close()
	}))
	return "http://" + address
}
