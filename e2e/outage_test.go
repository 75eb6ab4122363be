//go:build faults

package e2e

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/prompb"

	"github.com/quorate/quorate/internal/testing/testport"
)

const (
	outageMemory  = 256 << 20 // of each node
	outageBoilers = 1000      // series of each sender, scraped every second
)

// outageRules have whole numbers as results, so the order of additions does not matter. The offsets make
// sure that both servers have all inputs, also those from the other group.
const outageRules = `
groups:
- name: raw
  interval: 10s
  query_offset: 20s
  rules:
  - {record: "recorded:celsius", expr: sum by (job) (boiler_celsius)}
  - {record: "recorded:samples", expr: "sum by (job) (count_over_time(boiler_celsius[10s]))"}
  - {record: "recorded:sometimes", expr: 'boiler_celsius{boiler="0"} < 130'}
  - {alert: TooHot, expr: "max by (job) (max_over_time(boiler_celsius[20s])) >= 100", for: 10s}
- name: derived
  interval: 10s
  query_offset: 40s
  rules:
  - {record: "recorded:total", expr: "sum(sum_over_time(recorded:celsius[30s]))"}
  - {alert: NothingRecorded, expr: "last_over_time(recorded:celsius[1h]) unless last_over_time(recorded:celsius[30s])"}
- name: senders
  interval: 10s
  query_offset: 20s
  rules:
  - {alert: Gone, expr: "last_over_time(up[1h]) unless last_over_time(up[20s])"}
`

const outageScrapeYAML = `
global: {scrape_interval: 1s}
scrape_configs: [{job_name: %s, static_configs: [{targets: [%q]}]}]
`

// outagePrometheusYAML lets Prometheus take vmagent's samples, and pass on only those that it has scraped.
const outagePrometheusYAML = `
rule_files: [rules.yml]
storage: {tsdb: {out_of_order_time_window: 1h}}
remote_write:
- url: %s
  write_relabel_configs: [{source_labels: [job, __name__], regex: "prometheus;(up|boiler_celsius)", action: keep}]
`

// Three nodes under a kernel limit of memory are down for ten minutes, or QUORATE_OUTAGE (`make outage`).
// A Prometheus and a vmagent then deliver their backlogs through different nodes, while a third sender
// has gone for good. That Prometheus has all samples on time, and evaluates the same rules.
func TestRulesSurviveAnOutage(t *testing.T) {
	length, err := time.ParseDuration(cmp.Or(os.Getenv("QUORATE_OUTAGE"), "0s"))
	if err != nil {
		t.Fatalf("QUORATE_OUTAGE: %v", err)
	}
	length = cmp.Or(length, 10*time.Minute)
	hook := startWebhook(t)
	c := startCluster(t, 3, fmt.Sprintf("ruler: {alertmanager_url: %q}\n", hook.alertmanager))
	for _, s := range c.nodes {
		s.terminate(t)
		s.binary = underMemoryLimit(t, s.binary, outageMemory)
		s.start(t)
		c.awaitReady(t, s)
	}
	began := time.Now()
	prometheus, doomed := startOutageSenders(t, c)
	postRetrying(t, c.nodes[0].url("/config/v1/rules/rules.yml"), outageRules)
	recorded := time.Now().Add(30 * time.Second) // from then on, the windows of both servers are full
	awaitDocumented(t, "the alerts arrive", time.Now(), time.Minute, hook.hasHeard("TooHot prometheus firing", "TooHot vmagent firing"))
	let(t, time.Until(recorded.Add(45*time.Second)))

	for _, s := range c.nodes {
		s.kill(t)
	}
	doomed.kill(t)
	let(t, length)
	for _, s := range c.nodes {
		s.start(t)
	}
	c.awaitReady(t)
	back := time.Now()

	awaitDocumented(t, "the sender that has gone is noticed", back, 15*time.Minute, hook.hasHeard("Gone doomed firing"))
	until := time.Now()
	awaitDocumented(t, "the rules have caught up", until, 10*time.Minute, func() error {
		_, err := number(t, c.nodes[2].url(""), fmt.Sprintf("timestamp(recorded:total) > %d", until.Unix()+10), time.Now())
		return err
	})
	for metrics, from := range map[string]time.Time{"boiler_celsius": began, "recorded:.+": recorded} {
		compareOutageSamples(t, prometheus, c.nodes[2].url(""), metrics, from, until)
	}
	if got, want := hook.heard(), []string{"Gone doomed firing", "TooHot prometheus firing", "TooHot vmagent firing"}; !slices.Equal(got, want) {
		t.Errorf("the Alertmanager has notified of %q, want %q", got, want)
	}
	for _, s := range c.nodes {
		if s.hasExited() {
			t.Fatalf("%s has died: %v", s.name(), s.cmd.ProcessState)
		}
		m, err := metricValues(t, s.url(""))
		if err != nil {
			t.Fatal(err)
		}
		if limit := m["go_gc_gomemlimit_bytes"]; limit == 0 || limit > outageMemory {
			t.Errorf("%s has a memory limit of %v bytes", s.name(), limit)
		}
		t.Logf("%s: %d MiB resident, %v evaluations missed, %v filled in", s.name(), s.residentBytes(t)>>20,
			m["quorate_rule_group_evaluations_missed_total"], m["quorate_rule_group_evaluations_filled_total"])
	}
}

// startOutageSenders starts a sender for each node. It returns the URL of Prometheus, and the third sender.
func startOutageSenders(t *testing.T, c *cluster) (prometheus string, doomed *process) {
	t.Helper()
	target := func(boilers int64) string {
		page := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "text/plain; version=0.0.4")
			for i := range boilers {
				fmt.Fprintf(w, "boiler_celsius{boiler=\"%d\"} %d\n", i, 100+time.Now().Unix()%(61+i))
			}
		}))
		t.Cleanup(page.Close)
		return page.Listener.Addr().String()
	}
	address, to := testport.FreeAddress(t), c.writeURLs()
	prometheus = "http://" + address
	binary, _ := buildPrometheus(t)
	config := fmt.Sprintf(outageScrapeYAML+outagePrometheusYAML, "prometheus", target(outageBoilers), to[0])
	startProcess(t, "prometheus", dirWithFiles(t, map[string]string{"prometheus.yml": config, "rules.yml": outageRules}), binary,
		"--config.file=prometheus.yml", "--web.enable-remote-write-receiver", "--web.listen-address="+address).waitReady(t, prometheus+"/-/ready")

	vmagent := func(job string, boilers int64, args ...string) *process {
		dir := dirWithFiles(t, map[string]string{"scrape.yml": fmt.Sprintf(outageScrapeYAML, job, target(boilers))})
		return startProcess(t, job, dir, buildVmagent(t), append(args, "-promscrape.config=scrape.yml", "-httpListenAddr="+testport.FreeAddress(t))...)
	}
	vmagent("vmagent", outageBoilers, "-remoteWrite.queues=32", "-remoteWrite.url="+to[1]+","+prometheus+"/api/v1/write", "-remoteWrite.forcePromProto=false,true")
	return prometheus, vmagent("doomed", 0, "-remoteWrite.url="+to[2])
}

// compareOutageSamples compares the raw samples of both servers, including stale markers.
func compareOutageSamples(t *testing.T, prometheus, quorate, metrics string, from, to time.Time) {
	t.Helper()
	read := func(base string) seriesSamples {
		return readSamples(t, base, prompb.ReadRequest_STREAMED_XOR_CHUNKS, from.UnixMilli(), to.UnixMilli(), labels.MustNewMatcher(labels.MatchRegexp, labels.MetricName, metrics))
	}
	want, count := read(prometheus), 0
	for _, samples := range want {
		count += len(samples)
	}
	if count == 0 {
		t.Errorf("Prometheus has no samples of %s", metrics)
	}
	differences := differentSamples(want, read(quorate))
	for _, d := range differences[:min(len(differences), 5)] {
		t.Errorf("%.2000s", d)
	}
	t.Logf("%s: %d samples of %d series, of which %d differ", metrics, count, len(want), len(differences))
}

// webhook gets the notifications of a real Alertmanager, including those of alerts that have merely expired.
type webhook struct {
	alertmanager string // its URL

	mu    sync.Mutex
	notes []string
}

const webhookYAML = `
route: {receiver: hook, group_by: ["..."], group_wait: 0s, group_interval: 1s}
receivers: [{name: hook, webhook_configs: [{url: %q, send_resolved: true}]}]
`

func startWebhook(t *testing.T) *webhook {
	t.Helper()
	address := testport.FreeAddress(t)
	w := &webhook{alertmanager: "http://" + address}
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		var message struct {
			Status       string
			CommonLabels struct{ Alertname, Job string }
		}
		if err := json.NewDecoder(r.Body).Decode(&message); err != nil {
			t.Error(err)
		}
		w.mu.Lock()
		defer w.mu.Unlock()
		w.notes = append(w.notes, fmt.Sprintf("%s %s %s", message.CommonLabels.Alertname, message.CommonLabels.Job, message.Status))
	}))
	t.Cleanup(receiver.Close)
	startAlertmanagerWith(t, address, fmt.Sprintf(webhookYAML, receiver.URL))
	return w
}

// heard returns the different notifications, sorted.
func (w *webhook) heard() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Compact(slices.Sorted(slices.Values(w.notes)))
}

func (w *webhook) hasHeard(notes ...string) func() error {
	return func() error {
		for _, note := range notes {
			if heard := w.heard(); !slices.Contains(heard, note) {
				return fmt.Errorf("the Alertmanager has notified of %q", heard)
			}
		}
		return nil
	}
}

// underMemoryLimit returns a script that runs a binary in a new cgroup, of version 1 or 2.
func underMemoryLimit(t *testing.T, binary string, bytes int) string {
	t.Helper()
	own, err := os.ReadFile("/proc/self/cgroup")
	if err != nil {
		t.Fatal(err)
	}
	parent, limit := "/sys/fs/cgroup", "memory.max" // in version 2, a cgroup with processes cannot limit its children
	if v1 := regexp.MustCompile(`:memory:(.*)`).FindSubmatch(own); v1 != nil {
		parent, limit = filepath.Join(parent, "memory", string(v1[1])), "memory.limit_in_bytes"
	}
	group, err := os.MkdirTemp(parent, "quorate-") //nolint:usetesting // a directory there is a cgroup
	if err != nil {
		t.Fatalf("make a cgroup, which needs root: %v", err)
	}
	t.Cleanup(func() {
		if err := os.Remove(group); err != nil {
			t.Error(err)
		}
	})
	if err := os.WriteFile(filepath.Join(group, limit), []byte(strconv.Itoa(bytes)), 0o600); err != nil {
		t.Fatal(err)
	}
	script := filepath.Join(t.TempDir(), "quorate")
	if err := os.WriteFile(script, fmt.Appendf(nil, "#!/bin/sh\necho $$ >%q/cgroup.procs && exec %q \"$@\"\n", group, binary), 0o700); err != nil {
		t.Fatal(err)
	}
	return script
}

func dirWithFiles(t *testing.T, files map[string]string) string {
	t.Helper()
	dir := t.TempDir()
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}
