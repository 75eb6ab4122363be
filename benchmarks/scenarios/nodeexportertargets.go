package main

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"time"
)

// serveTargets starts a node_exporter, and a cache in front of it that all targets share.
func serveTargets(ctx context.Context, l *lab, binary string) (*httptest.Server, error) {
	listen := l.address(0, exporterPort)
	// A small virtual machine has few devices. More collectors bring it near the original's 1,230 series.
	// Debian's build enables that of systemd, which not every machine runs.
	args := []string{"--web.listen-address=" + listen, "--no-collector.systemd", "--collector.vmstat.fields=.*"}
	for name := range strings.FieldsSeq("buddyinfo cgroups interrupts ksmd lnstat meminfo_numa processes qdisc tcpstat zoneinfo") {
		args = append(args, "--collector."+name)
	}
	d := &deployment{lab: l}
	if err := d.launch(ctx, "node-exporter", listen, binary, args...); err != nil {
		return nil, fmt.Errorf("start --exporter: %w", err)
	}
	if err := d.await(ctx, "/metrics", "node_cpu_seconds_total"); err != nil {
		return nil, err
	}
	return httptest.NewServer(&scrapeCache{source: "http://" + listen + "/metrics"}), nil
}

// scrapeCache serves an exporter's answer for a second.
type scrapeCache struct {
	source string

	mu      sync.Mutex // held while the exporter answers, so that concurrent scrapes ask it once
	body    []byte
	fetched time.Time
}

func (c *scrapeCache) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := c.get(r.Context())
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadGateway)
		return
	}
	w.Header().Set("Content-Type", "text/plain; version=0.0.4")
	w.Write(body) // vmagent counts the failed scrape
}

func (c *scrapeCache) get(ctx context.Context) ([]byte, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.fetched) >= time.Second {
		_, body, err := fetch(ctx, http.MethodGet, c.source, nil, nil)
		if err != nil {
			return nil, err
		}
		c.body, c.fetched = body, time.Now()
	}
	return c.body, nil
}

// hosts are the targets. They have one address, and differ in the labels instance and revision.
type hosts struct {
	address    string
	interval   time.Duration
	revisions  []int // of each target
	relabelled int   // how often a target got a new revision
}

func newHosts(address string, targets int, interval time.Duration) hosts {
	return hosts{address: address, interval: interval, revisions: make([]int, targets)}
}

// churn gives the next 1 % of the targets, at least one, a new revision.
func (h *hosts) churn() {
	for range max(1, len(h.revisions)/100) {
		h.revisions[h.relabelled%len(h.revisions)]++
		h.relabelled++
	}
}

// config returns the lines of a scrape configuration.
func (h *hosts) config() []string {
	lines := []string{"scrape_configs:", "- job_name: node", fmt.Sprintf("  scrape_interval: %dms", h.interval.Milliseconds()), "  static_configs:"}
	for i, revision := range h.revisions {
		lines = append(lines, fmt.Sprintf("  - {targets: ['%s'], labels: {instance: host-%d, revision: r%d}}", h.address, i, revision))
	}
	return lines
}
