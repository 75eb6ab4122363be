package e2e

import (
	"bytes"
	"fmt"
	"math"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/model/value"
	writev2 "github.com/prometheus/prometheus/prompb/io/prometheus/write/v2"

	"github.com/quorate/quorate/internal/testing/testport"
	"github.com/quorate/quorate/internal/testing/testwait"
)

const federatingYAML = `
global: {scrape_interval: 1s, scrape_native_histograms: true}
scrape_configs:
- job_name: quorate
  honor_labels: true
  metrics_path: /federate
  params: {"match[]": ['{job="here"}']}
  static_configs: [{targets: ["%s"]}]
`

// federated returns samples of each kind, all at one time.
func federated(t *testing.T, job string, at time.Time) []byte {
	t.Helper()
	symbols := writev2.NewSymbolTable()
	var all []writev2.TimeSeries
	add := func(s writev2.TimeSeries, labels ...string) {
		for _, text := range append([]string{"job", job}, labels...) {
			s.LabelsRefs = append(s.LabelsRefs, symbols.Symbolize(text))
		}
		all = append(all, s)
	}
	float := func(v float64) writev2.TimeSeries {
		return writev2.TimeSeries{Samples: []writev2.Sample{{Timestamp: at.UnixMilli(), Value: v}}}
	}
	native := func(h *histogram.Histogram) writev2.TimeSeries {
		return writev2.TimeSeries{Histograms: []writev2.Histogram{writev2.FromIntHistogram(0, at.UnixMilli(), h)}}
	}
	for i := range 40 {
		add(float(float64(i)/8), "__name__", "many", "n", fmt.Sprint(i))
	}
	for i, v := range []float64{math.NaN(), math.Inf(1), math.Inf(-1), 1e300, -1e-300, math.Float64frombits(value.StaleNaN)} {
		add(float(v), "__name__", "special", "n", fmt.Sprint(i))
	}
	add(float(1), "__name__", "placed", "instance", "a:1")
	add(float(1), "__name__", "odd", "text", "a\"b\\c\nd ü")
	add(float(1), "__name__", "with.dots", "label.name", "x")
	for i := range 20 { // which come before the name
		add(float(1), "Zone", fmt.Sprint(i%7), "__name__", fmt.Sprintf("zoned_%d", i%3), "n", fmt.Sprint(i))
	}
	add(native(exponential(3)), "__name__", "native")
	add(native(custom(3)), "__name__", "buckets")
	for i := range all {
		sortRefs(&all[i], symbols.Symbols())
	}
	return write2(t, symbols.Symbols(), all...)
}

// sortRefs sorts a series' labels by name.
func sortRefs(s *writev2.TimeSeries, symbols []string) {
	refs := s.LabelsRefs
	for i := 2; i < len(refs); i += 2 {
		for j := i; j > 0 && symbols[refs[j]] < symbols[refs[j-2]]; j -= 2 {
			refs[j], refs[j+1], refs[j-2], refs[j-1] = refs[j-2], refs[j-1], refs[j], refs[j+1]
		}
	}
}

func postSamples(t *testing.T, base string, body []byte) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, base+"/api/v1/write", bytes.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Content-Type", protobuf2)
	req.Header.Set("Content-Encoding", "snappy")
	if status, text := do(t, req); status/100 != 2 {
		t.Fatalf("write to %s: %d %s", base, status, text)
	}
}

// Both servers get the same samples, and must federate them with the same bytes. Prometheus
// also scrapes others from Quorate.
func TestFederationEqualsPrometheus(t *testing.T) {
	t.Parallel()
	quorate := startServer(t, "")
	p := &realPrometheus{address: testport.FreeAddress(t), dir: t.TempDir()}
	if err := os.WriteFile(filepath.Join(p.dir, "prometheus.yml"), fmt.Appendf(nil, federatingYAML, quorate.address), 0o600); err != nil {
		t.Fatal(err)
	}
	binary, _ := buildPrometheus(t)
	p.process = startProcess(t, "prometheus", p.dir, binary, "--config.file=prometheus.yml", "--storage.tsdb.path=data",
		"--web.listen-address="+p.address, "--web.enable-remote-write-receiver")
	p.waitReady(t, p.url("/-/ready"))

	now := time.Now()
	both := federated(t, "both", now)
	postSamples(t, p.url(""), both)
	postSamples(t, quorate.url(""), both)
	postSamples(t, quorate.url(""), federated(t, "here", now))
	protobuf := "application/vnd.google.protobuf;proto=io.prometheus.client.MetricFamily;encoding="
	for _, accept := range []string{
		"", "*/*", "text/plain;version=0.0.4", "text/plain;version=1.0.0;escaping=allow-utf-8", "application/openmetrics-text;version=1.0.0",
		protobuf + "delimited", protobuf + "delimited;escaping=allow-utf-8;q=0.6,text/plain;q=0.5", protobuf + "text", protobuf + "compact-text",
	} {
		for _, query := range []string{
			`match[]={job="both"}`, `match[]={job="both",__name__="many"}&match[]={job="both",__name__=~"m.*|n.*"}`, "", "match[]=nothing", "match[]=up{",
		} {
			wantStatus, wantType, want := federate(t, p.url("/federate?"+query), accept)
			status, kind, got := federate(t, quorate.url("/federate?"+query), accept)
			if strings.HasSuffix(accept, "text") { // protobuf's text has other spaces in each program, on purpose
				got, want = bytes.Join(bytes.Fields(got), []byte(" ")), bytes.Join(bytes.Fields(want), []byte(" "))
			}
			if status != wantStatus || kind != wantType || !bytes.Equal(got, want) {
				t.Errorf("%s as %q: %d %s\n%.2000q\nwant %d %s\n%.2000q", query, accept, status, kind, got, wantStatus, wantType, want)
			}
			if query == `match[]={job="both"}` && len(want) < 1000 {
				t.Errorf("Prometheus federates only %q", want)
			}
		}
	}

	// Prometheus scrapes histograms with custom buckets as classic ones, which are several series.
	count := params("query", `count({job="here",__name__!~"buckets.*"})`)
	want := ask(t, quorate.url(""), "/api/v1/query", count)
	testwait.Until(t, "Prometheus to have scraped every series", every(200*time.Millisecond, func() error {
		got := ask(t, p.url(""), "/api/v1/query", count)
		if a, b := sampleValue(want), sampleValue(got); a == "" || a != b {
			return fmt.Errorf("it has %s of %s", b, a)
		}
		return nil
	}))
}

func federate(t *testing.T, target, accept string) (status int, contentType string, body []byte) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, target, http.NoBody)
	if err != nil {
		t.Fatal(err)
	}
	if accept != "" {
		req.Header.Set("Accept", accept)
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = resp.Body.Close() }()
	var all bytes.Buffer
	if _, err := all.ReadFrom(resp.Body); err != nil {
		t.Fatal(err)
	}
	return resp.StatusCode, resp.Header.Get("Content-Type"), all.Bytes()
}

// sampleValue returns the value of a vector with one element.
func sampleValue(a answer) string {
	data, _ := a.Data.(map[string]any)
	result, _ := data["result"].([]any)
	if len(result) != 1 {
		return ""
	}
	one, _ := result[0].(map[string]any)
	sample, _ := one["value"].([]any)
	return fmt.Sprint(sample[len(sample)-1])
}
