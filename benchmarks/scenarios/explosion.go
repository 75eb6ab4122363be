package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/internal/base/waiting"
)

// explosion offers three nodes far more series than they have memory for, beside known series and
// broad queries. It kills a full node, and passes the end of a bucket and its seal.
type explosion struct {
	Memory   int64         `default:"1024" placeholder:"MIB" help:"The limit of each node's cgroup."`
	Offered  int           `default:"20000000" help:"New series. The run goes on until all were offered."`
	Known    int           `default:"100000" help:"Series that are written every 10 s from the start on."`
	Value    int           `default:"24" placeholder:"BYTES" help:"The length of the label value that makes a series new."`
	Readers  int           `default:"6" help:"Clients that read everything, again and again."`
	Duration time.Duration `default:"10m" help:"The length of the run, and of a bucket. A bucket ends after 60 % of it."`
}

const explosionNodes = 3

func (e *explosion) run(ctx context.Context, l *lab) (err error) {
	var groups []*cgroup
	defer func() {
		l.killAll()
		for _, g := range groups {
			err = errors.Join(err, g.remove())
		}
	}()
	for i := range explosionNodes {
		g, err := newCgroup(fmt.Sprintf("quorate-explosion-%d-%d", os.Getpid(), i+1), e.Memory<<20)
		if err != nil {
			return err
		}
		groups = append(groups, g)
	}
	l.within = func(node int, line ...string) []string { return groups[node].command(line...) }
	late := e.Duration / 10
	c, err := l.startCluster(ctx, explosionNodes, "buckets:", "  span: "+e.Duration.String(), "  late_window: "+late.String(), "  future_bound: "+late.String())
	if err != nil {
		return err
	}
	before := e.Duration * 6 / 10
	border := time.Now().Add(before).Truncate(e.Duration).Add(e.Duration)
	if err := waiting.For(ctx, time.Until(border.Add(-before))); err != nil {
		return err
	}
	x := &explosionLoad{explosion: e, cluster: c, began: time.Now(), reads: make(map[string]*readCounts)}
	if err := x.writeKnownRound(ctx); err != nil {
		return errors.Join(err, c.explain())
	}
	peaks := make([]int64, len(groups))
	g, running := errgroup.WithContext(ctx)
	beside, stop := context.WithCancel(running)
	defer stop()
	g.Go(func() error { return watch(beside, groups, peaks) })
	g.Go(func() error { return x.writeKnown(beside) })
	for i := range e.Readers {
		g.Go(func() error { return x.read(beside, i) })
	}
	g.Go(func() error {
		defer stop()
		var main errgroup.Group
		main.Go(func() error { return x.offer(running) })
		main.Go(func() error { return x.disturb(ctx, running, l, border) })
		return main.Wait()
	})
	if err := g.Wait(); err != nil {
		return errors.Join(err, c.explain())
	}
	return errors.Join(x.report(ctx, l, peaks), c.stop())
}

// watch notes the peak memory of the cgroups, and fails when the kernel has killed a process.
func watch(ctx context.Context, groups []*cgroup, peaks []int64) error {
	for waiting.For(ctx, 100*time.Millisecond) == nil {
		for i, g := range groups {
			bytes, err := g.anonymous()
			kills, other := g.kills()
			if err = errors.Join(err, other); err != nil {
				return err
			}
			if kills > 0 {
				return fmt.Errorf("node %d was killed for lack of memory at %s", i+1, time.Now().Format(time.TimeOnly))
			}
			peaks[i] = max(peaks[i], bytes)
		}
	}
	return nil
}

// disturb kills the last node when it is full and starts it again. Then it waits for the seal of
// the first bucket. The node runs until life ends.
func (x *explosionLoad) disturb(life, ctx context.Context, l *lab, border time.Time) error {
	if err := waiting.For(ctx, x.Duration*3/10); err != nil {
		return err
	}
	if err := waiting.Until(ctx, time.Second, func() bool { return x.rejected.Load() > 0 || x.offered.Load() >= int64(x.Offered) }); err != nil {
		return err
	}
	s := x.cluster.nodes[explosionNodes-1]
	line, began := s.command.Args, time.Now()
	x.down.Store(true)
	s.kill()
	if err := errors.Join(l.launch(life, s, line[0], line[1:]...), s.ready(ctx)); err != nil {
		return err
	}
	x.down.Store(false)
	x.restart = time.Since(began)
	if err := waiting.For(ctx, time.Until(border.Add(x.Duration/10))); err != nil {
		return err
	}
	sets, err := x.cluster.nodes[0].seal(ctx, border.Add(-x.Duration))
	x.sealed = len(sets)
	return err
}

func (x *explosionLoad) report(ctx context.Context, l *lab, peaks []int64) error {
	window := strconv.Itoa(int(time.Since(x.began).Seconds()) + 60)
	stored, err := x.cluster.nodes[0].query(ctx, "sum(count_over_time(known["+window+"s]))", time.Now().Add(time.Second))
	if err != nil {
		return err
	}
	l.printf("%d nodes in cgroups of %d MiB, for %s\n\n| | |\n|---|---|\n", explosionNodes, x.Memory, time.Since(x.began).Round(time.Second))
	l.printf("| new series offered | %d |\n| of them in requests that were answered 400 for lack of memory | %d |\n", x.offered.Load(), x.rejected.Load())
	l.printf("| of them in requests that were accepted before the first 400 | %d |\n", x.fitted.Load())
	l.printf("| samples of known series: acknowledged, read back | %d, %.0f |\n", x.acknowledged.Load(), stored)
	l.printf("| requests of known series that failed | %d |\n", x.failed.Load())
	l.printf("| a full node is ready after kill -9 in | %s |\n| sets sealed | %d |\n", x.restart.Round(100*time.Millisecond), x.sealed)
	for i, peak := range peaks {
		l.printf("| peak memory of node %d, without the cache of files | %d MiB |\n", i+1, peak>>20)
	}
	l.printf("\n| read | 200 | 422 | other |\n|---|---|---|---|\n")
	for _, path := range broadReads() {
		if n := x.reads[path]; n != nil {
			l.printf("| `%s` | %d | %d | %d %s |\n", path, n.whole, n.tooLarge, n.other, n.example)
		}
	}
	switch {
	case x.failed.Load() > 0:
		return fmt.Errorf("writes of known series have failed, the first with: %w", *x.firstFailure.Load())
	case int64(stored) != x.acknowledged.Load():
		return fmt.Errorf("%d samples of known series were acknowledged, and %.0f are stored", x.acknowledged.Load(), stored)
	case x.rejected.Load() == 0:
		return errors.New("no series was rejected: offer more")
	}
	return nil
}
