package main

import (
	"context"
	"errors"
	"runtime"
	"sync"
	"time"

	"github.com/quorate/quorate/benchmarks"
)

// besideQueries writes at a fixed rate, first alone and then while clients ask broad
// queries over all that is there.
type besideQueries struct {
	Series  int           `default:"100000" help:"Series."`
	Rate    int           `default:"50000" help:"Samples a second."`
	Clients int           `default:"20" help:"Clients that ask one query after the other."`
	For     time.Duration `default:"30s" help:"How long each half of the run lasts."`
	Profile string        `placeholder:"FILE" help:"Where a CPU profile of the second half goes."`
}

func (b *besideQueries) run(ctx context.Context, l *lab) error {
	// The clients of queries must not keep those of writes from looking at the clock.
	runtime.GOMAXPROCS(b.Clients + 2*runtime.NumCPU())
	s, _, err := l.startQuorate(ctx)
	if err != nil {
		return err
	}
	const rounds, interval = 100, 15 * time.Second
	past := benchmarks.WorkloadConfig{Series: b.Series, Rounds: rounds, Start: time.Now().Add(-(rounds + 4) * interval), Interval: interval, Seed: 1}
	if _, err := b.write(ctx, s, past, 0); err != nil {
		return err
	}
	l.printf("%d series, %d samples/s, %d clients with queries\n\n", b.Series, b.Rate, b.Clients)
	l.printf("| writes | requests | p50/p90/p99/max ms | queries | peak RSS MB |\n|---|---|---|---|---|\n")
	alone, err := b.half(ctx, s, l, "alone", func(context.Context) (int, error) { return 0, nil })
	if err != nil {
		return err
	}
	beside, err := b.half(ctx, s, l, "beside queries", func(ctx context.Context) (int, error) {
		return benchmarks.AskAll(ctx, s.http, past, b.Clients)
	})
	if err != nil {
		return err
	}
	l.printf("\np99 beside / alone: %.2f\n", beside/alone)
	return s.stop()
}

// half writes for a while beside something else, which runs until its context ends, and
// returns the 99th percentile of the writes' latencies.
func (b *besideQueries) half(ctx context.Context, s *server, l *lab, name string, other func(context.Context) (int, error)) (float64, error) {
	round := time.Duration(b.Series) * time.Second / time.Duration(b.Rate)
	now := benchmarks.WorkloadConfig{Series: b.Series, Rounds: int(b.For/round) + 1, Start: time.Now(), Interval: round, Seed: 1}
	during, done := context.WithCancel(ctx)
	defer done()
	var asked int
	var failed error
	var wg sync.WaitGroup
	wg.Go(func() { asked, failed = other(during) })
	report, err := b.write(ctx, s, now, float64(b.Rate))
	done()
	wg.Wait()
	if err = errors.Join(err, failed); err != nil {
		return 0, errors.Join(err, s.explain())
	}
	p := report.Steady
	l.printf("| %s | %d | %.1f/%.1f/%.1f/%.1f | %d | %.0f |\n", name, p.Requests,
		p.LatencyMillis.P50, p.LatencyMillis.P90, p.LatencyMillis.P99, p.LatencyMillis.Max, asked, float64(p.PeakRSSBytes)/1e6)
	return p.LatencyMillis.P99, nil
}

func (b *besideQueries) write(ctx context.Context, s *server, cfg benchmarks.WorkloadConfig, rate float64) (*benchmarks.Report, error) {
	to := benchmarks.Config{URLs: writeURLs(s), Live: true, Server: s.processes(), Rate: rate}
	if b.Profile != "" && rate > 0 { // the second half's comes last
		to.Profiles = []benchmarks.Profile{{URL: s.admin + "/debug/pprof/profile", Path: b.Profile}}
	}
	return runLoad(ctx, to, cfg)
}
