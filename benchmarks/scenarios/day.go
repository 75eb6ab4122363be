package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/benchmarks"
	"github.com/quorate/quorate/internal/base/statfs"
)

// dayInTheLife sends a day and a night of samples, through midnight, the seal and the upload, beside
// dashboards and rules. dayplan.go says how the time of the samples meets the server's clock.
type dayInTheLife struct {
	Series     int           `default:"1000000" help:"Series at any time."`
	Hours      float64       `default:"26" help:"Hours of samples before the seal."`
	Night      time.Duration `default:"2h" help:"The part of these hours that follows midnight."`
	Nodes      int           `default:"1" enum:"1,3" help:"Nodes: 1, or 3 with three replicas."`
	Interval   time.Duration `default:"15s" help:"Time between two samples of a series. Dashboards, rules and the archive keep in step with it."`
	Protocol   string        `default:"1.0" enum:"1.0,2.0" help:"The version of remote write. The generator needs much less CPU time for 2.0."`
	Churn      float64       `default:"0.1" help:"The share of the series that are replaced in an hour."`
	Histograms int           `default:"1" help:"Metrics with native histograms, 0 to 8. Each is 2 % of the series."`
	Hold       time.Duration `default:"4m" help:"How long the real rate is held around midnight, at rest, and at least from the seal on."`
	Speed      float64       `placeholder:"SAMPLES/S" help:"What the machine is expected to take, which sets the time of midnight (800,000; 350,000 on three nodes)."`

	LateArchive bool     `help:"Keep the archive away until the day is sealed. That saves most of its disk."`
	Restore     bool     `help:"At the end, kill the nodes, delete their files, restore the archive's newest point, and count again."`
	Setting     []string `sep:"none" placeholder:"YAML" help:"One more line of the server's settings, such as 'memory_bytes: 4GiB'."`

	Out      string `default:"day" placeholder:"DIR" help:"A new directory for the summary, the timeline, the picture and the servers' logs."`
	Profiles bool   `help:"Write CPU profiles there too, named by phase."`
	Redraw   bool   `help:"Only draw the picture again, from the timeline that is there."`
}

// The files in dayInTheLife.Out.
const (
	daySummaryFile  = "summary.md"
	dayTimelineFile = "timeline.csv"
	dayPictureFile  = "day.svg"
)

// dayRun is a day in progress.
type dayRun struct {
	*dayInTheLife
	plan    dayPlan
	cluster *cluster
	archive string // directory
	feed    *benchmarks.Feed
	record  *dayRecord
	result  dayResult
}

func (d *dayInTheLife) run(ctx context.Context, l *lab) error {
	var failed error
	if !d.Redraw {
		var result *dayResult
		if result, failed = d.measure(ctx, l); result == nil {
			return failed
		}
	}
	return errors.Join(failed, drawDay(filepath.Join(d.Out, dayTimelineFile), filepath.Join(d.Out, dayPictureFile)))
}

// measure runs the day and prints its summary. A day that has run to its end has a result, also if it failed.
func (d *dayInTheLife) measure(ctx context.Context, l *lab) (_ *dayResult, err error) {
	plan, err := d.planAt(time.Now())
	if err != nil {
		return nil, err
	}
	w, err := benchmarks.NewWorkload(benchmarks.WorkloadConfig{
		Series: d.Series, Rounds: plan.sealRound, Interval: d.Interval, Start: plan.start, Seed: 1, Churn: d.Churn, NativeHistograms: d.Histograms,
	})
	if err != nil {
		return nil, err
	}
	if err := d.checkDisk(l.dir, w.Samples()); err != nil {
		return nil, err
	}
	if err := os.Mkdir(d.Out, 0o755); err != nil { // an earlier run has taken hours, and stays
		return nil, fmt.Errorf("--out must be a new directory: %w", err)
	}
	archive, err := filepath.Abs(filepath.Join(l.dir, "archive"))
	if err != nil {
		return nil, err
	}
	r := &dayRun{dayInTheLife: d, plan: plan, archive: archive, record: newDayRecord(plan.start)}
	defer func() { err = errors.Join(err, keepLogs(l, d.Out)) }()
	if err := r.start(ctx, l); err != nil {
		return nil, err
	}
	cfg := benchmarks.Config{
		QueryURL: r.cluster.nodes[0].http + "/api/v1/query", Protocol: benchmarks.Protocol(d.Protocol), Concurrency: 3 + d.Nodes,
		MaxErrors: 10_000, // one fails the day, but a short refusal must not cost its figures
	}
	cfg.URLs = writeURLs(r.cluster.nodes...)
	if r.feed, err = benchmarks.NewFeed(ctx, cfg, w, r.record.wrote); err != nil {
		return nil, err
	}
	defer r.feed.Close()
	l.printf("Midnight is at %s. The timeline grows in %s.\n\n", plan.midnight.UTC().Format(time.RFC3339), filepath.Join(d.Out, dayTimelineFile))
	if err := r.live(ctx); err != nil {
		return nil, err
	}
	// A day that cannot be counted still has figures worth hours.
	counting := r.count(ctx)
	if counting == nil && d.Restore {
		counting = r.restore(ctx, l)
	}
	summary := r.summary()
	l.printf("%s", summary)
	return &r.result, errors.Join(counting, r.result.check(), os.WriteFile(filepath.Join(d.Out, daySummaryFile), []byte(summary), 0o644), r.cluster.stop())
}

// checkDisk returns an error if the files of some samples would fill a directory's disk.
func (d *dayInTheLife) checkDisk(dir string, samples int) error {
	const onNode, sealed, archived = 3, 1.3, 7 // bytes for each sample, at the peak
	need := float64(samples) * (onNode*float64(d.Nodes) + sealed)
	if !d.LateArchive {
		need += float64(samples) * archived
	}
	var disk syscall.Statfs_t
	if err := syscall.Statfs(dir, &disk); err != nil {
		return err
	}
	if free := float64(disk.Bavail * statfs.BlockSize(&disk)); free < need {
		return fmt.Errorf("the day needs about %.0f GB, and %s has %.0f free; set TMPDIR, --late-archive or fewer --series", need/1e9, dir, free/1e9)
	}
	return nil
}

// start starts the servers.
func (r *dayRun) start(ctx context.Context, l *lab) error {
	if !r.LateArchive {
		if err := os.Mkdir(r.archive, 0o700); err != nil {
			return err
		}
	}
	return r.startNodes(ctx, l, fmt.Sprintf("archive: {url: 'file://%s', every: %v}", r.archive, 4*r.Interval))
}

// startNodes starts the servers on empty directories, with one more line of settings.
func (r *dayRun) startNodes(ctx context.Context, l *lab, setting string) error {
	buckets := fmt.Sprintf("buckets: {span: %dms, late_window: %v, future_bound: %[2]v}", r.plan.span.Milliseconds(), r.plan.leeway)
	settings := append([]string{buckets, setting}, r.Setting...)
	if r.Nodes == 3 {
		c, err := l.startCluster(ctx, 3, settings...)
		if err == nil {
			r.cluster = c
		}
		return err
	}
	s, _, err := l.startQuorate(ctx, settings...)
	if err == nil {
		r.cluster = &cluster{nodes: []*server{s}, dir: filepath.Join(l.dir, "data")}
	}
	return err
}

// restore replaces the servers by new ones that have only the archive, and counts their samples.
func (r *dayRun) restore(ctx context.Context, l *lab) (err error) {
	if err := r.cluster.nodes[0].backUp(ctx); err != nil { // a point with the last write
		return err
	}
	l.killAll()
	r.cluster.nodes = nil
	if err := os.RemoveAll(r.cluster.dir); err != nil {
		return err
	}
	began := time.Now()
	if err := r.startNodes(ctx, l, fmt.Sprintf("restore: {from: 'file://%s'}", r.archive)); err != nil {
		return err
	}
	r.result.restored = &dayRestore{ready: time.Since(began)}
	r.result.restored.found, err = r.feed.Count(ctx)
	return err
}

// live sends all samples, while everything else goes on beside them.
func (r *dayRun) live(ctx context.Context) error {
	beside := []func(context.Context) error{r.writeTimeline, r.showDashboards, r.moveRules, r.probeDevice}
	if r.Profiles {
		beside = append(beside, r.profile)
	}
	g, ctx := errgroup.WithContext(ctx)
	sending, sent := context.WithCancel(ctx)
	defer sent()
	for _, work := range beside {
		g.Go(func() error {
			if err := work(sending); sending.Err() == nil {
				return err
			}
			return nil
		})
	}
	g.Go(func() error {
		defer sent()
		return r.send(ctx)
	})
	return g.Wait()
}

// keepLogs copies the servers' logs to a directory.
func keepLogs(l *lab, dir string) error {
	for _, s := range l.running {
		text, err := os.ReadFile(s.log)
		if err != nil {
			return err
		}
		if err := os.WriteFile(filepath.Join(dir, filepath.Base(s.log)), text, 0o644); err != nil {
			return err
		}
	}
	return nil
}
