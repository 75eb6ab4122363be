//go:build faults

package e2e

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/prompb"
)

// backlogYAML has the default queue, which drops samples after a 400 or a 429.
const backlogYAML = `
global: {scrape_interval: 1s, scrape_timeout: 1s}
{{- if .Scrape}}
scrape_configs:
- job_name: pods
  static_configs: [{targets: ["{{.Shop}}"]}]
{{- end}}
remote_write:
- url: http://{{.Quorate}}/api/v1/write
`

// A real Prometheus is cut off for 25 minutes, across the end of a bucket, and then delivers
// everything under limits that it has always kept (`make backlog`). The test cannot be shorter: a
// series is active for 20 minutes, and Prometheus sends no sample from before its start.
func TestAPrometheusThatWasCutOffDeliversEverything(t *testing.T) {
	// The programs are built first, or the time of a build would be missing from the scrapes.
	prometheus, promtool := buildPrometheus(t)
	t.Setenv("QUORATE_PROMETHEUS", prometheus)
	t.Setenv("QUORATE_PROMTOOL", promtool)
	t.Setenv("QUORATE_BINARY", buildQuorate(t))

	// Ten pods are replaced every 10 s. So up to 1,230 series of pods are active, and 1,440 are in
	// the first bucket. The scrape adds 5 series, which makes 16 samples a second.
	for name, limit := range map[string]string{
		"series of the tenant": "max_global_series_per_user=1250",
		"series of a metric":   "max_global_series_per_metric=1250",
		"rate":                 "ingestion_rate=500",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			deliverBacklog(t, limit)
		})
	}
}

func deliverBacklog(t *testing.T, limit string) {
	span, end := spanEndingIn(24 * time.Minute)
	quorate := startServer(t, fmt.Sprintf("buckets: {span: %ds, shards: 1}\n", span/time.Second))
	mustRun(t, quorate.dir, quorate.binary, "ctl", "--url=http://"+quorate.admin, "tenants", "limits", "--all", limit)

	var cut atomic.Bool
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: quorate.address})
	link := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if cut.Load() {
			panic(http.ErrAbortHandler) // closes the connection
		}
		proxy.ServeHTTP(w, r)
	}))
	defer link.Close()
	pods := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/plain; version=0.0.4")
		generation := time.Now().Unix() / 10
		for i := range 10 {
			fmt.Fprintf(w, "pod_ready{pod=\"%d-%d\"} 1\n", generation, i)
		}
	}))
	defer pods.Close()

	start := time.Now()
	prometheus := newPrometheus(t, prometheusConfig{Quorate: link.Listener.Addr().String(), Shop: pods.Listener.Addr().String(), Template: backlogYAML})
	let(t, 20*time.Second)
	cut.Store(true)
	let(t, time.Until(end.Add(80*time.Second)))
	cut.Store(false)
	let(t, 90*time.Second)

	everything := labels.MustNewMatcher(labels.MatchRegexp, labels.MetricName, ".+")
	until := time.Now()
	let(t, 20*time.Second) // the queue sends every 5 s
	read := func(name, base string) seriesSamples {
		all, n := readSamples(t, base, prompb.ReadRequest_SAMPLES, start.UnixMilli(), until.UnixMilli(), everything), 0
		for _, samples := range all {
			n += len(samples)
		}
		t.Logf("%s has %d samples of %d series", name, n, len(all))
		return all
	}
	want, got := read("Prometheus", prometheus.url("")), read("Quorate", quorate.url(""))
	if len(want) < 1500 {
		t.Errorf("Prometheus has scraped only %d series", len(want))
	}
	if differences := differentSamples(want, got); len(differences) > 0 {
		t.Errorf("%d series differ, such as %s", len(differences), firstLine([]byte(differences[0])))
	}
	prometheus.stopScraping(t)
	waitUntilSent(t, prometheus)
}

// spanEndingIn returns a span of buckets with which the current bucket ends after about a duration.
func spanEndingIn(d time.Duration) (span time.Duration, end time.Time) {
	earliest := time.Now().Add(d).Unix()
	for seconds := int64(2 * 60 * 60); ; seconds++ {
		if rest := seconds - earliest%seconds; rest <= 20 {
			return time.Duration(seconds) * time.Second, time.Unix(earliest+rest, 0)
		}
	}
}
