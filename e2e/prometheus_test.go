package e2e

import (
	"cmp"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"text/template"

	"github.com/quorate/quorate/internal/testing/testport"
)

// realPrometheus is a running Prometheus that scrapes and writes to a server.
type realPrometheus struct {
	*process
	address string
	config  prometheusConfig
	dir     string
}

// prometheusConfig is what differs between the configurations of the tests.
type prometheusConfig struct {
	Own, Quorate, Shop string // addresses
	Protobuf           string // the message of remote write
	Replica            string // names one of an HA pair; empty for a lone Prometheus
	Rules              string // a group of rules, whose results are not sent
	Template           string // replaces prometheusYAML
	Scrape             bool
}

// CustomBuckets tells whether remote write takes histograms with custom buckets.
func (c prometheusConfig) CustomBuckets() bool { return c.Protobuf == remoteWrite2 }

const (
	remoteWrite1 = "prometheus.WriteRequest"
	remoteWrite2 = "io.prometheus.write.v2.Request"
)

// The jobs cover what a scrape can carry: exemplars, classic and native
// histograms with integer buckets, histograms with custom buckets, a target
// that does not answer, and names in UTF-8, for which Prometheus asks only when
// it scrapes text. Only those of an HA pair have external
// labels, so that otherwise both servers hold the same series.
const prometheusYAML = `
global:
  scrape_interval: 1s
  scrape_timeout: 1s
  scrape_native_histograms: true
  always_scrape_classic_histograms: true
{{- if .Replica}}
  external_labels: {cluster: pair, __replica__: {{.Replica}}}
{{- end}}
{{- if .Rules}}
rule_files: [rules.yml]
{{- end}}
{{- if .Scrape}}
scrape_configs:
- job_name: prometheus
  static_configs: [{targets: ["{{.Own}}"]}]
- job_name: quorate
  static_configs: [{targets: ["{{.Quorate}}"]}]
- job_name: shop
  static_configs: [{targets: ["{{.Shop}}"]}]
- job_name: shop-text
  scrape_native_histograms: false
  scrape_protocols: [OpenMetricsText1.0.0]
  static_configs: [{targets: ["{{.Shop}}"]}]
{{/* Prometheus drops histograms with custom buckets when it writes by 1.0. */}}
{{- if .CustomBuckets}}
- job_name: shop-custom-buckets
  always_scrape_classic_histograms: false
  convert_classic_histograms_to_nhcb: true
  static_configs: [{targets: ["{{.Shop}}"]}]
{{- end}}
- job_name: nobody
  static_configs: [{targets: ["127.0.0.1:1"]}]
{{- end}}
remote_write:
- url: http://{{.Quorate}}/api/v1/write
  protobuf_message: {{.Protobuf}}
  send_exemplars: true
  send_native_histograms: true
  metadata_config: {send: true, send_interval: 1s}
  queue_config: {batch_send_deadline: 1s}
{{- if .Rules}}
  write_relabel_configs: [{source_labels: [__name__], regex: "recorded:.*|ALERTS.*", action: drop}]
{{- end}}
`

// startPrometheus starts a real Prometheus with its own empty storage.
func startPrometheus(t *testing.T, quorate, shop, protobuf string) *realPrometheus {
	t.Helper()
	return newPrometheus(t, prometheusConfig{Quorate: quorate, Shop: shop, Protobuf: protobuf})
}

// newPrometheus starts a real Prometheus. Its own address is added to the configuration.
func newPrometheus(t *testing.T, config prometheusConfig) *realPrometheus {
	t.Helper()
	config.Own, config.Scrape = testport.FreeAddress(t), true
	p := &realPrometheus{address: config.Own, config: config, dir: t.TempDir()}
	p.writeConfig(t)
	p.start(t)
	return p
}

// start starts a process on the storage, which no other may be using.
func (p *realPrometheus) start(t *testing.T) {
	t.Helper()
	binary, _ := buildPrometheus(t)
	p.process = startProcess(t, "prometheus", p.dir, binary,
		"--config.file=prometheus.yml", "--storage.tsdb.path=data", "--web.listen-address="+p.address,
		"--web.enable-lifecycle", "--enable-feature=exemplar-storage,metadata-wal-records")
	p.waitReady(t, p.url("/-/ready"))
}

func (p *realPrometheus) writeConfig(t *testing.T) {
	t.Helper()
	var out strings.Builder
	if err := template.Must(template.New("").Parse(cmp.Or(p.config.Template, prometheusYAML))).Execute(&out, p.config); err != nil {
		t.Fatal(err)
	}
	groups := "groups:\n- " + strings.ReplaceAll(strings.TrimSpace(p.config.Rules), "\n", "\n  ")
	for name, text := range map[string]string{"prometheus.yml": out.String(), "rules.yml": groups} {
		if err := os.WriteFile(filepath.Join(p.dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

// stopScraping takes all jobs out of the configuration; what was scraped goes
// on being sent.
func (p *realPrometheus) stopScraping(t *testing.T) {
	t.Helper()
	p.config.Scrape = false
	p.writeConfig(t)
	req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, p.url("/-/reload"), http.NoBody)
	if err != nil {
		t.Fatal(err)
	}
	if status, body := do(t, req); status != http.StatusOK {
		t.Fatalf("reload Prometheus: %d %s", status, body)
	}
}

func (p *realPrometheus) url(path string) string { return "http://" + p.address + path }
