package benchmarks

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"golang.org/x/sync/errgroup"
)

// Feed sends a workload one round at a time, for as long as its caller likes. It
// keeps nothing of past rounds, so its memory depends only on the number of
// series. It is not safe for concurrent use.
type Feed struct {
	run    run
	rounds int
}

// Counts are numbers of samples.
type Counts struct{ Floats, Histograms int64 }

// Total returns the number of all samples.
func (c Counts) Total() int64 { return c.Floats + c.Histograms }

// Request is a write request that has ended.
type Request struct {
	// Due is when it was to be sent. It is zero at the maximum rate.
	Due        time.Time
	Start, End time.Time
	Samples    Counts
	// Err is nil if the samples were acknowledged.
	Err error
}

// NewFeed prepares the requests of a workload, whose number of rounds it ignores.
// Of cfg it uses what says how and where requests are sent, except Rate and Live.
// All connections call observe, after each request. Close the feed.
func NewFeed(ctx context.Context, cfg Config, w *Workload, observe func(Request)) (*Feed, error) {
	cfg.Live, cfg.Around = true, time.Time{}
	cfg, err := cfg.validate()
	if err != nil {
		return nil, err
	}
	f := &Feed{run: run{cfg: cfg, workload: w, client: &http.Client{}}} // the server limits the time of a count
	if err := f.run.prepare(ctx); err != nil {
		return nil, fmt.Errorf("encode the workload: %w", err)
	}
	for _, s := range f.run.senders {
		s.observe = observe
	}
	return f, nil
}

// Rounds returns the number of rounds that were sent.
func (f *Feed) Rounds() int { return f.rounds }

// Time returns the time at which the next round begins. All samples before it were sent.
func (f *Feed) Time() time.Time {
	cfg := &f.run.workload.cfg
	return cfg.Start.Add(time.Duration(f.rounds) * cfg.Interval)
}

// Send sends the next round as fast as answers come. A failed request is not
// sent again, and is no error until a connection has had Config.MaxErrors.
func (f *Feed) Send(ctx context.Context) error { return f.send(ctx, time.Time{}, 0) }

// SendFrom is Send at the pace of real scrapes: the requests are spread evenly
// over one interval of the workload, from begin on.
func (f *Feed) SendFrom(ctx context.Context, begin time.Time) error {
	cfg := &f.run.workload.cfg
	return f.send(ctx, begin, float64(cfg.Series)/cfg.Interval.Seconds())
}

func (f *Feed) send(ctx context.Context, begin time.Time, rate float64) error {
	g, ctx := errgroup.WithContext(ctx)
	for _, s := range f.run.senders {
		s.cfg.Rate, s.latencies, s.delays = rate, s.latencies[:0], s.delays[:0]
		g.Go(func() error { return s.send(ctx, begin, f.rounds, f.rounds+1) })
	}
	err := g.Wait()
	f.rounds++
	return err
}

// Count asks Config.QueryURL how many samples of the workload the server has.
func (f *Feed) Count(ctx context.Context) (found Counts, err error) {
	// Six hours of one metric are few enough samples for the limits of a query.
	const slice = 6 * time.Hour
	if f.run.cfg.QueryURL == "" {
		return found, errors.New("no query URL")
	}
	w := f.run.workload
	for after := w.cfg.Start.Add(-time.Second).Truncate(time.Second); after.Before(f.Time()); after = after.Add(slice) {
		for _, m := range w.metrics {
			n, err := f.run.countSamples(ctx, m.name, after, after.Add(slice))
			if err != nil {
				return found, fmt.Errorf("count %s: %w", m.name, err)
			}
			if m.kind == nativeHistogram {
				found.Histograms += n
			} else {
				found.Floats += n
			}
		}
	}
	return found, nil
}

// Close closes the connections.
func (f *Feed) Close() {
	f.run.close()
	f.run.client.CloseIdleConnections()
}
