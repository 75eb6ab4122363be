//go:build clients

package e2e

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"go.opentelemetry.io/collector/pdata/pmetric"

	"github.com/quorate/quorate/internal/testing/testmetrics"
	"github.com/quorate/quorate/internal/testing/testport"
	"github.com/quorate/quorate/internal/testing/testwait"
)

func TestACollectorTakesTheDocumentedConfiguration(t *testing.T) {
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
}

func TestEachExporterOfACollectorEqualsPrometheus(t *testing.T) {
	quorate, prometheus := startServer(t, "").url(""), startOTLPReceiver(t)
	collector := startCollector(t, collectorYAML, quorate, prometheus)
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
}

// addDelta adds a counter that has grown by 3 since the last time, to metrics that begin with
// a gauge.
func addDelta(to pmetric.MetricSlice) {
	now := to.At(0).Gauge().DataPoints().At(0).Timestamp()
	sum := testmetrics.Add(to, "jobs", "").SetEmptySum()
	sum.SetIsMonotonic(true)
	sum.SetAggregationTemporality(pmetric.AggregationTemporalityDelta)
	p := sum.DataPoints().AppendEmpty()
	p.SetStartTimestamp(now - 15e9)
	p.SetTimestamp(now)
	p.SetIntValue(3)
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

// startCollector starts a real collector and returns the URL of its receiver. The configuration is a format
// that takes the address of that receiver, and then the servers.
func startCollector(t *testing.T, configuration string, servers ...any) (url string) {
	t.Helper()
	dir, address := t.TempDir(), testport.FreeAddress(t)
	if err := os.WriteFile(filepath.Join(dir, "collector.yml"), fmt.Appendf(nil, configuration, append([]any{address}, servers...)...), 0o600); err != nil {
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

// buildCollector returns the path of a real OpenTelemetry collector's binary. A first build
// takes minutes.
func buildCollector(t *testing.T) string {
	t.Helper()
	if path := os.Getenv("QUORATE_COLLECTOR"); path != "" {
		return path
	}
	dir := t.TempDir()
	build(t, "../tools/collector", "./build.sh", dir)
	return filepath.Join(dir, "collector")
}
