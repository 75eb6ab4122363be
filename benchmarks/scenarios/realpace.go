package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/benchmarks"
	"github.com/quorate/quorate/internal/base/waiting"
)

// realPace measures what systems cost far below their maximum rate. One real Prometheus scrapes
// targets, and writes to the first node of each system with its default queue.
type realPace struct {
	builds
	Systems  []string      `default:"quorate,quorate-3,victoriametrics" help:"The systems. Ratios are to the last one."`
	Series   int           `default:"100000" help:"Series of all targets."`
	Interval time.Duration `default:"15s" help:"Time between two scrapes of a target."`
	Rounds   int           `default:"20" help:"Intervals that are measured, after each series was sent twice."`
}

func (p *realPace) run(ctx context.Context, l *lab) error {
	w, err := benchmarks.NewWorkload(benchmarks.WorkloadConfig{Series: p.Series, Rounds: p.Rounds, Interval: p.Interval, Start: time.Now(), Seed: 1})
	if err != nil {
		return err
	}
	all, err := p.startLineup(ctx, l, p.Systems)
	if err != nil {
		return err
	}
	defer all.kill()
	exporters, mux := w.Exporters(), http.NewServeMux()
	for i, e := range exporters {
		mux.Handle("/"+strconv.Itoa(i), e)
	}
	targets := httptest.NewServer(mux)
	defer targets.Close()
	sender, err := p.startSender(ctx, l, p.config(all, targets.Listener.Addr().String(), len(exporters)))
	if err != nil {
		return err
	}
	before, err := p.warmUp(ctx, all, sender)
	if err != nil {
		return err
	}
	if err := waiting.For(ctx, time.Duration(p.Rounds)*p.Interval); err != nil {
		return err
	}
	after, err := readPace(ctx, all, sender)
	if err != nil {
		return err
	}
	last := len(all) - 1
	l.printf("| system | samples/s | requests/s | %% of a core | ratio to %s |\n|---|--:|--:|--:|--:|\n", all[last].title)
	for i, e := range all {
		a, b := after[i], before[i]
		seconds, cpu := a.at.Sub(b.at).Seconds(), (a.cpu - b.cpu).Seconds()
		l.printf("| %s | %.0f | %.1f | %.2f | %.2f |\n", e.title, (a.samples-b.samples)/seconds, (a.requests-b.requests)/seconds,
			100*cpu/seconds, cpu/(after[last].cpu-before[last].cpu).Seconds())
		if due := float64(p.Series) * seconds / p.Interval.Seconds(); math.Abs((a.samples-b.samples)/due-1) > 0.1 {
			err = errors.Join(err, fmt.Errorf("%s was sent %.0f samples instead of %.0f; want a quiet machine, or more --rounds", e.title, a.samples-b.samples, due))
		}
		if a.failed > b.failed {
			err = errors.Join(err, fmt.Errorf("%s: %.0f samples failed or were sent again", e.title, a.failed-b.failed))
		}
	}
	return err
}

// config returns the configuration of Prometheus.
func (p *realPace) config(all lineup, address string, targets int) string {
	var b strings.Builder
	fmt.Fprintf(&b, "global: {scrape_interval: %dms}\nremote_write:\n", p.Interval.Milliseconds())
	for _, e := range all {
		fmt.Fprintf(&b, "- url: %s\n", e.writes[0])
	}
	b.WriteString("scrape_configs:\n- job_name: load\n  honor_labels: true\n  static_configs:\n")
	for i := range targets {
		fmt.Fprintf(&b, "  - {targets: ['%s'], labels: {__metrics_path__: /%d, instance: target-%[2]d}}\n", address, i)
	}
	return b.String()
}

func (p *realPace) startSender(ctx context.Context, l *lab, config string) (*server, error) {
	prometheus, err := systemsNamed([]string{"prometheus"})
	if err != nil {
		return nil, err
	}
	binary, err := p.binary(ctx, l, prometheus[0])
	file, listen := filepath.Join(l.dir, "sender.yaml"), l.address(0, clusterPorts-1)
	if err := errors.Join(err, os.WriteFile(file, []byte(config), 0o600)); err != nil {
		return nil, err
	}
	s, _, err := l.start(ctx, &server{name: "sender", http: "http://" + listen}, binary,
		"--config.file="+file, "--storage.tsdb.path="+filepath.Join(l.dir, "sender"), "--web.listen-address="+listen, "--log.level=warn")
	return s, err
}

// warmUp returns the first readings in which each system was sent all series twice.
func (p *realPace) warmUp(ctx context.Context, all lineup, sender *server) (readings []paceReading, err error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Minute+4*p.Interval)
	defer cancel()
	if late := waiting.Until(ctx, time.Second, func() bool {
		readings, err = readPace(ctx, all, sender)
		return !slices.ContainsFunc(readings, func(r paceReading) bool { return r.samples-r.failed < float64(2*p.Series) })
	}); late != nil {
		return nil, errors.Join(fmt.Errorf("wait for the first two scrapes: %w", late), sender.explain())
	}
	return readings, err
}

// paceReading is what a system has used and was sent so far.
type paceReading struct {
	at                        time.Time
	cpu                       time.Duration
	samples, failed, requests float64
}

func readPace(ctx context.Context, all lineup, sender *server) (readings []paceReading, err error) {
	families, err := sender.metrics(ctx)
	if err != nil {
		return nil, err
	}
	for _, e := range all {
		cpu, err := e.processes().CPU()
		if err != nil {
			return nil, err
		}
		of := func(name string) float64 { return sum(families["prometheus_remote_storage_"+name], e.writes[0]) }
		readings = append(readings, paceReading{
			at: time.Now(), cpu: cpu,
			samples: of("samples_total"), failed: of("samples_failed_total") + of("samples_retried_total"), requests: of("sent_batch_duration_seconds"),
		})
	}
	return readings, nil
}
