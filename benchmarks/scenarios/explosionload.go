package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/internal/base/waiting"
)

const (
	// knownEvery is the time between two samples of a known series.
	knownEvery = 10 * time.Second
	// requestSeries is the number of series in a write.
	requestSeries = 5000
	// offerers is the number of clients that offer new series.
	offerers = 3
)

// broadReads returns requests that read all series, or all values of the label that explodes.
func broadReads() []string {
	const all = `%7B__name__!=%22%22%7D`
	return []string{
		"/api/v1/series?match[]=" + all, "/api/v1/label/url/values", "/api/v1/export?match[]=" + all,
		"/api/v1/query?query=count(" + all + ")", "/api/v1/query?query=requests_total", "/api/v1/query?query=sum+by(url)(requests_total)",
		"/api/v1/label/url/values?match[]=requests_total", "/api/v1/labels?match[]=" + all, "/api/v1/status/tsdb",
		"/api/v1/status/tsdb?by=url&match[]=requests_total", "/federate?match[]=" + all,
	}
}

// explosionLoad is the clients of an explosion, and what they have seen.
type explosionLoad struct {
	*explosion
	cluster *cluster
	began   time.Time
	down    atomic.Bool // the last node is being restarted
	turn    atomic.Int64

	offered, rejected, fitted atomic.Int64 // new series
	acknowledged, failed      atomic.Int64 // samples and requests of known series
	firstFailure              atomic.Pointer[error]
	restart                   time.Duration
	sealed                    int

	mu    sync.Mutex
	reads map[string]*readCounts
}

type readCounts struct {
	whole, tooLarge, other int
	example                string // of other
}

// send sends a request to the nodes in turn, like a load balancer that knows which node is down.
// It returns the status and the beginning of the response.
func (x *explosionLoad) send(ctx context.Context, method, path string, body []byte) (int, string, error) {
	nodes, wasDown := x.cluster.nodes, x.down.Load()
	if wasDown {
		nodes = nodes[:len(nodes)-1]
	}
	node := int(x.turn.Add(1)) % len(nodes)
	status, text, err := exchange(ctx, method, nodes[node].http+path, http.Header{"Accept-Encoding": {"identity"}}, body, 512)
	if err != nil && node == explosionNodes-1 && x.down.Load() {
		return x.send(ctx, method, path, body)
	}
	return status, strings.TrimSpace(string(text)), err
}

// writeKnownRound writes a sample of each known series. It repeats no request that was answered.
func (x *explosionLoad) writeKnownRound(ctx context.Context) error {
	for first := 0; first < x.Known && ctx.Err() == nil; first += requestSeries {
		var body []byte
		now, n := time.Now().UnixMilli(), min(requestSeries, x.Known-first)
		for i := first; i < first+n; i++ {
			body = fmt.Appendf(body, "known{job=\"j%d\",instance=\"host-%d:9100\",part=\"%d\"} %d %d\n", i%7, i/100, i%100, i, now)
		}
		status, text, err := x.send(context.WithoutCancel(ctx), http.MethodPost, "/api/v1/import/prometheus", body)
		if err == nil && status == http.StatusNoContent {
			x.acknowledged.Add(int64(n))
			continue
		}
		err = errors.Join(err, fmt.Errorf("status %d at %s: %s", status, time.Now().Format(time.TimeOnly), text))
		x.failed.Add(1)
		x.firstFailure.CompareAndSwap(nil, &err)
	}
	if first := x.firstFailure.Load(); first != nil {
		return *first
	}
	return nil
}

func (x *explosionLoad) writeKnown(ctx context.Context) error {
	tick := time.NewTicker(knownEvery)
	defer tick.Stop()
	for waiting.On(ctx, tick.C) == nil {
		_ = x.writeKnownRound(ctx) // the report has the failures
	}
	return nil
}

// offer offers the new series at an even pace.
func (x *explosionLoad) offer(ctx context.Context) error {
	var next atomic.Int64
	g, ctx := errgroup.WithContext(ctx)
	for range offerers {
		g.Go(func() error {
			for {
				end := next.Add(requestSeries)
				if end-requestSeries >= int64(x.Offered) {
					return nil
				}
				due := x.began.Add(time.Duration(float64(x.Duration) * float64(end) / float64(x.Offered)))
				if err := waiting.For(ctx, time.Until(due)); err != nil {
					return err
				}
				if err := x.offerSome(ctx, end-requestSeries, end); err != nil {
					return err
				}
			}
		})
	}
	return g.Wait()
}

// offerSome offers some new series. Like Prometheus, it retries until it gets a 2xx or a 400.
func (x *explosionLoad) offerSome(ctx context.Context, first, end int64) error {
	var body []byte
	for i := first; i < end; i++ {
		body = fmt.Appendf(body, "requests_total{job=\"shop\",code=\"%d\",url=\"/%0*x\"} 1\n", 200+i%5, x.Value-1, uint64(i)*0x9e3779b97f4a7c15)
	}
	for {
		status, text, err := x.send(ctx, http.MethodPost, "/api/v1/import/prometheus", body)
		switch {
		case err != nil || status >= http.StatusInternalServerError:
			if err := waiting.For(ctx, time.Second); err != nil {
				return err
			}
			continue
		case status == http.StatusBadRequest && strings.Contains(text, "no memory for new series"):
			x.rejected.Add(end - first)
		case status != http.StatusNoContent:
			return fmt.Errorf("new series were answered %d: %s", status, text)
		case x.rejected.Load() == 0:
			x.fitted.Add(end - first)
		}
		x.offered.Add(end - first)
		return nil
	}
}

// read sends one broad read after the other, until the context ends.
func (x *explosionLoad) read(ctx context.Context, client int) error {
	reads := broadReads()
	for i := 2 * client; ; i++ {
		path := reads[i%len(reads)]
		status, text, err := x.send(ctx, http.MethodGet, path, nil)
		if waiting.For(ctx, time.Second) != nil {
			return nil //nolint:nilerr // the run is over
		}
		x.mu.Lock()
		if x.reads[path] == nil {
			x.reads[path] = new(readCounts)
		}
		switch n := x.reads[path]; {
		case err != nil:
			n.other, n.example = n.other+1, fmt.Sprintf("(%.120s)", err)
		case status == http.StatusOK:
			n.whole++
		case status == http.StatusUnprocessableEntity:
			n.tooLarge++
		default:
			n.other, n.example = n.other+1, fmt.Sprintf("(%d %.120s)", status, text)
		}
		x.mu.Unlock()
	}
}
