package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/quorate/quorate/benchmarks"
)

// restart kills a server in mid-life and times how long the next takes to be
// ready, with the samples partly in files and partly in the log.
type restart struct {
	Series     int `default:"1000000" help:"Series."`
	Rounds     int `default:"10" help:"Samples per series."`
	Gone       int `help:"Series that have ended before, and are in files. A day with churn has 2,400,000."`
	Beside     int `placeholder:"SERIES" help:"First write 100 rounds of so many series to another server, and compare the CPU time of a sample."`
	Histograms int `help:"Metrics with native histograms, 0 to 8. Each is 2 % of the series."`
}

func (r *restart) run(ctx context.Context, l *lab) error {
	if err := r.measure(ctx, l); err != nil || l.baseline == "" {
		return err
	}
	if err := os.RemoveAll(filepath.Join(l.dir, "data")); err != nil {
		return err
	}
	l.printf("\nThe baseline: ")
	l.quorate = l.baseline
	return r.measure(ctx, l)
}

// writePast flushes one earlier sample of the series that are gone, and then of the current ones.
func (r *restart) writePast(ctx context.Context, s *server, current benchmarks.WorkloadConfig) error {
	if r.Gone == 0 {
		return nil
	}
	current.Rounds, current.Start = 1, current.Start.Add(-2*current.Interval)
	gone := current
	gone.Series, gone.Seed = r.Gone, current.Seed+1
	for _, cfg := range []benchmarks.WorkloadConfig{gone, current} {
		if _, err := runLoad(ctx, benchmarks.Config{URLs: writeURLs(s), Live: true, MaxErrors: 1, Server: s.processes()}, cfg); err != nil {
			return errors.Join(err, s.explain())
		}
		if _, err := s.call(ctx, "POST", s.admin+"/api/v1/admin/flush", nil); err != nil {
			return err
		}
	}
	return nil
}

// smallRate returns the samples per CPU-second of a server with r.Beside series.
func (r *restart) smallRate(ctx context.Context, l *lab) (float64, error) {
	const rounds = 100
	if r.Beside == 0 {
		return 0, nil
	}
	s, _, err := l.startQuorate(ctx)
	if err != nil {
		return 0, err
	}
	report, err := runLoad(ctx, benchmarks.Config{URLs: writeURLs(s), Live: true, MaxErrors: 1, Server: s.processes()}, benchmarks.WorkloadConfig{
		Series: r.Beside, Rounds: rounds, Start: benchmarks.RecentStart(time.Now(), rounds, 15*time.Second), Seed: 1, NativeHistograms: r.Histograms,
	})
	if err != nil {
		return 0, errors.Join(err, s.explain())
	}
	s.kill()
	return report.Steady.SamplesPerCPUSecond, os.RemoveAll(filepath.Join(l.dir, "data"))
}

func (r *restart) measure(ctx context.Context, l *lab) error {
	const interval = 15 * time.Second
	small, err := r.smallRate(ctx, l)
	if err != nil {
		return err
	}
	s, _, err := l.startQuorate(ctx)
	if err != nil {
		return err
	}
	start := benchmarks.RecentStart(time.Now(), r.Rounds+2, interval).Add(2 * interval)
	cfg := benchmarks.WorkloadConfig{Series: r.Series, Rounds: r.Rounds, Interval: interval, Start: start, Seed: 1, NativeHistograms: r.Histograms}
	w, err := benchmarks.NewWorkload(cfg)
	if err == nil {
		err = r.writePast(ctx, s, cfg)
	}
	if err != nil {
		return err
	}
	report, err := benchmarks.Run(ctx, benchmarks.Config{
		URLs: writeURLs(s), Live: true, Server: s.processes(), QueryURL: s.http + "/api/v1/query",
	}, w)
	if err != nil {
		return errors.Join(err, s.explain())
	}
	rss, err := s.settledRSS(ctx)
	if err != nil {
		return err
	}
	l.printf("%d series x %d rounds written and read back; RSS %.0f MB, peak %.0f MB\n\n", r.Series, r.Rounds, mb(rss), mb(report.PeakRSSBytes))
	if steady := report.Steady; steady != nil && small > 0 {
		l.printf("%.0f samples per CPU-second, against %.0f with %d series: a ratio of %.2f\n\n", steady.SamplesPerCPUSecond, small, r.Beside, steady.SamplesPerCPUSecond/small)
	}
	l.printf("| before the start | ready after s | server CPU s | samples/s | samples/CPU s | RSS MB |\n|---|---|---|---|---|---|\n")
	for _, how := range []string{"kill -9", "kill -9 again", "SIGTERM", "flush and kill -9"} {
		switch how {
		case "SIGTERM":
			err = s.stop()
		case "flush and kill -9":
			_, err = s.call(ctx, "POST", s.admin+"/api/v1/admin/flush", nil)
			s.kill()
		default:
			s.kill()
		}
		if err != nil {
			return err
		}
		var took time.Duration
		if s, took, err = l.startQuorate(ctx); err != nil {
			return err
		}
		cpu, err := s.processes().CPU()
		if err != nil {
			return err
		}
		if rss, err = s.settledRSS(ctx); err != nil {
			return err
		}
		n := float64(w.Samples())
		l.printf("| %s | %.2f | %.2f | %.0f | %.0f | %.0f |\n", how, took.Seconds(), cpu.Seconds(), n/took.Seconds(), n/cpu.Seconds(), mb(rss))
	}
	found, err := s.query(ctx, fmt.Sprintf("sum(count_over_time(http_requests_total[%ds]))", int(w.End().Sub(start).Seconds())+1), w.End())
	if err != nil {
		return err
	}
	if want := float64(r.Series / 50 * r.Rounds); found != want {
		return fmt.Errorf("one of fifty metrics has %g samples after the restarts, want %g", found, want)
	}
	l.printf("\nread back after the last start: %.0f samples of one metric, none missing\n", found)
	return s.stop()
}

func mb[N int64 | float64](bytes N) float64 { return float64(bytes) / 1e6 }
