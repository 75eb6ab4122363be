package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"github.com/prometheus/prometheus/prompb"
	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/internal/base/waiting"
)

// wide asks for a year of many series, in a server with little memory and few open files.
type wide struct {
	Series []int  `default:"10000,100000" help:"The numbers of series, each with a sample an hour."`
	Days   int    `default:"365" help:"How many days they have."`
	Memory string `default:"512MiB" help:"The server's memory_bytes while it is asked."`
	Files  int    `default:"256" help:"How many files it may have open then."`
	Keep   string `placeholder:"DIR" help:"Keep the data there, and load only what is missing."`
}

var wideQueries = []longQuery{
	{text: `increase(requests_total[$range])`, steps: 1},
	{text: `sum by(job)(increase(requests_total[1d]))`},
}

func (w *wide) run(ctx context.Context, l *lab) error {
	l.printf("| series | query | s | cores busy | a short query alone / beside it: ms | CPU from 1 to 2 s after a cancel: ms | peak RSS MiB |\n|---|---|---|---|---|---|---|\n")
	for _, series := range w.Series {
		own := l.part(w.Keep, strconv.Itoa(series))
		end, err := own.loadOnce(func(end time.Time) error { return w.load(ctx, own, series, end) })
		for i := 0; i < len(wideQueries) && err == nil; i++ {
			err = w.ask(ctx, own, series, wideQueries[i], end.Truncate(day))
		}
		if own.killAll(); err != nil {
			return fmt.Errorf("%d series: %w", series, err)
		}
	}
	return nil
}

// load writes and seals the whole days before a time.
func (w *wide) load(ctx context.Context, l *lab, series int, end time.Time) error {
	s, _, err := l.startQuorate(ctx, longRetention)
	if err != nil {
		return err
	}
	const perRequest = 2000
	err = eachDay(ctx, end.Truncate(day), w.Days, []*server{s}, func(ctx context.Context, writes *errgroup.Group, from, to time.Time) {
		for first := 0; first < series; first += perRequest {
			writes.Go(func() error {
				return writeToAll(ctx, hourly(first, min(first+perRequest, series), from, to), []*server{s})
			})
		}
	})
	return errors.Join(err, s.stop())
}

// hourly returns some counters with a sample in each hour of a time.
func hourly(first, end int, from, to time.Time) (all []prompb.TimeSeries) {
	for i := first; i < end; i++ {
		s := prompb.TimeSeries{Samples: make([]prompb.Sample, 0, 24), Labels: []prompb.Label{
			{Name: "__name__", Value: "requests_total"}, {Name: "job", Value: "job-" + strconv.Itoa(i%podJobs)}, {Name: "pod", Value: "pod-" + strconv.Itoa(i)},
		}}
		for at := from.UnixMilli() + 1 + int64(i%100); at < to.UnixMilli(); at += time.Hour.Milliseconds() {
			hours := at / time.Hour.Milliseconds()
			s.Samples = append(s.Samples, prompb.Sample{Timestamp: at, Value: float64(hours*int64(3+i%50) + hours%3)})
		}
		all = append(all, s)
	}
	return all
}

// ask starts a server within the limits, and prints the row of a query.
func (w *wide) ask(ctx context.Context, l *lab, series int, q longQuery, end time.Time) error {
	l.within = func(_ int, line ...string) []string {
		return append([]string{"sh", "-c", `ulimit -n "$0" && exec "$@"`, strconv.Itoa(w.Files)}, line...)
	}
	s, _, err := l.startQuorate(ctx, longRetention, "memory_bytes: "+w.Memory)
	if err != nil {
		return err
	}
	long := s.http + "/api/v1" + q.path(w.Days, end)
	short := func(ctx context.Context) error {
		_, err := s.query(ctx, `requests_total{pod="pod-7"}`, end.Add(time.Minute-time.Hour))
		return err
	}
	alone, err := medianWhile(ctx, short, func() error { return waiting.For(ctx, time.Second) })
	if err != nil {
		return errors.Join(err, s.explain())
	}
	before, _ := s.processes().CPU()
	began := time.Now()
	beside, err := medianWhile(ctx, short, func() error {
		body, err := s.call(ctx, http.MethodGet, long, nil)
		if got := bytes.Count(body, []byte(`"metric"`)); err == nil && got != series && got != podJobs {
			return fmt.Errorf("%s has %d series", q.text, got)
		}
		return err
	})
	if err != nil {
		return errors.Join(err, s.explain())
	}
	took := time.Since(began)
	after, _ := s.processes().CPU()
	late, err := s.cpuAfterCancel(ctx, long, took/4)
	peak, unread := s.processes().PeakRSS()
	l.printf("| %d | `%s` | %.1f | %.1f | %.1f / %.1f | %d | %d |\n",
		series, q.text, took.Seconds(), (after-before).Seconds()/took.Seconds(), alone, beside, late.Milliseconds(), peak>>20)
	return errors.Join(err, unread, s.stop())
}

// medianWhile calls short twenty times a second until long returns, and returns its median in ms.
func medianWhile(ctx context.Context, short func(context.Context) error, long func() error) (float64, error) {
	done := make(chan error, 1)
	go func() { done <- long() }()
	tick := time.NewTicker(50 * time.Millisecond)
	defer tick.Stop()
	var took []float64
	for {
		began := time.Now()
		if err := short(ctx); err != nil {
			return 0, errors.Join(err, <-done)
		}
		took = append(took, float64(time.Since(began).Microseconds())/1e3)
		select {
		case err := <-done:
			return median(took), err
		case <-tick.C:
		}
	}
}

// cpuAfterCancel hangs up on a request after some time. It returns the server's CPU time in the
// second that begins one second later.
func (s *server) cpuAfterCancel(ctx context.Context, url string, after time.Duration) (time.Duration, error) {
	brief, cancel := context.WithTimeout(ctx, after)
	defer cancel()
	if _, err := s.call(brief, http.MethodGet, url, nil); !errors.Is(err, context.DeadlineExceeded) {
		return 0, err
	}
	var cpu [2]time.Duration
	for i := range cpu {
		err := waiting.For(ctx, time.Second)
		if err == nil {
			cpu[i], err = s.processes().CPU()
		}
		if err != nil {
			return 0, err
		}
	}
	return cpu[1] - cpu[0], nil
}
