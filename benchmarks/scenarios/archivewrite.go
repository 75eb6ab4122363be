package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/benchmarks"
)

// archiveWrite sends the same load to three servers at once: without an archive, with one, and with one
// that is away. So all three meet the same noise of the machine.
type archiveWrite struct {
	bucketFlags
	Series int           `default:"100000" help:"Series."`
	Rounds int           `default:"400" help:"Samples per series."`
	Every  time.Duration `default:"5s" help:"The time between two points."`
}

func (a *archiveWrite) run(ctx context.Context, l *lab) error {
	b, err := a.startBucket(ctx, l)
	if err != nil {
		return err
	}
	defer b.close()
	away, err := b.another(ctx, l)
	if err != nil {
		return err
	}
	names := []string{"none", "reachable", "unreachable"}
	servers := make([]*server, len(names))
	for i, of := range []*bucket{nil, b, away} {
		own := l.part("", names[i])
		defer own.killAll()
		own.port += clusterPorts * i
		var settings []string
		if of != nil {
			settings = append(settings, "archive: "+of.settings(fmt.Sprintf("every: %v, url", a.Every)))
		}
		if servers[i], _, err = own.startQuorate(ctx, settings...); err == nil && of != nil {
			err = servers[i].backUp(ctx)
		}
		if err != nil {
			return err
		}
	}
	away.close()
	b.take()
	reports, err := a.load(ctx, servers)
	if err = errors.Join(err, servers[1].backUp(ctx)); err != nil { // whatever is left counts too
		return err
	}
	l.printf("%d series x %d rounds, a point every %v\n\n| archive | samples/s | p99 ms | server CPU s | ratio |\n|---|---|---|---|---|\n", a.Series, a.Rounds, a.Every)
	var without time.Duration
	for i, s := range servers {
		cpu, err := s.processes().CPU()
		if err != nil {
			return err
		}
		if i == 0 {
			without = cpu
		}
		steady := reports[i].Steady
		l.printf("| %s | %.0f | %.1f | %.2f | %.3f |\n", names[i], steady.SamplesPerSecond, steady.LatencyMillis.P99, cpu.Seconds(), cpu.Seconds()/without.Seconds())
	}
	requests, bytes := b.take()
	l.printf("\nThe archive got %d requests, and %.2f bytes per sample.\n", requests, float64(bytes)/float64(a.Series*a.Rounds))
	return nil
}

func (a *archiveWrite) load(ctx context.Context, servers []*server) ([]*benchmarks.Report, error) {
	reports, start := make([]*benchmarks.Report, len(servers)), benchmarks.RecentStart(time.Now(), a.Rounds, 15*time.Second)
	var loads errgroup.Group
	for i, s := range servers {
		loads.Go(func() (err error) {
			load := benchmarks.WorkloadConfig{Series: a.Series, Rounds: a.Rounds, Start: start, Seed: 1}
			reports[i], err = runWholeLoad(ctx, benchmarks.Config{URLs: writeURLs(s), Server: s.processes(), Live: true}, load)
			if err != nil {
				err = errors.Join(err, s.explain())
			}
			return err
		})
	}
	return reports, loads.Wait()
}
