package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/klauspost/compress/s2"
	"github.com/prometheus/prometheus/prompb"

	"github.com/quorate/quorate/benchmarks"
	"github.com/quorate/quorate/internal/base/waiting"
)

// neighbour measures what a tenant's writes and queries take beside another tenant: one
// that keeps its limits, and then one that is far over all of them.
type neighbour struct {
	Rate    int           `default:"10000" help:"Samples a second of the measured tenant, and the limit of the other one."`
	Times   int           `default:"5" help:"How far the other tenant is over its limits in the second half."`
	For     time.Duration `default:"60s" help:"How long each half lasts."`
	Memory  string        `default:"1GiB" help:"Memory of each node."`
	Profile string        `placeholder:"FILE" help:"Where a CPU profile of the first node beside the storm goes."`
}

const (
	tenantHeader = "X-Scope-OrgID"
	// loud is the tenant that breaks its limits, quiet the one that is measured.
	loud, quiet = "loud", "quiet"
	// stormBatch is the number of samples in each request of the loud tenant.
	stormBatch = 500
	// stormQueries is the limit of its queries that run at once on a node.
	stormQueries = 2
)

func (n *neighbour) run(ctx context.Context, l *lab) error {
	c, err := l.startCluster(ctx, 3, "multi_tenancy: {enabled: true}", "memory_bytes: "+n.Memory)
	if err != nil {
		return err
	}
	limits := []string{
		fmt.Sprintf("ingestion_rate=%d", n.Rate), fmt.Sprintf("max_global_series_per_user=%d", n.Rate), fmt.Sprintf("max_concurrent_queries=%d", stormQueries),
	}
	if err := c.nodes[0].createTenant(ctx, loud, limits); err != nil {
		return errors.Join(err, c.explain())
	}
	l.printf("3 nodes with %s; %d samples/s and a query after the other of the quiet tenant\n\n", n.Memory, n.Rate)
	l.printf("| the loud tenant | its answers | writes p50/p99 ms | queries p50/p99 ms | errors | peak RSS MB a node |\n|---|---|---|---|---|---|\n")
	var p99 [2][2]float64
	for i, times := range []int{1, n.Times} {
		if p99[i], err = n.half(ctx, l, c, times); err != nil {
			return errors.Join(err, c.explain())
		}
	}
	l.printf("\np99 beside a storm / beside limits that are kept: writes %.2f, queries %.2f\n", p99[1][0]/p99[0][0], p99[1][1]/p99[0][1])
	return c.stop()
}

// half measures the quiet tenant while the loud one sends a multiple of its limits. It
// returns the 99th percentiles of writes and queries.
func (n *neighbour) half(ctx context.Context, l *lab, c *cluster, times int) (p99 [2]float64, err error) {
	during, done := context.WithCancel(ctx)
	var wg sync.WaitGroup
	answers := make([]map[int]int, 2*len(c.nodes))
	for i := range answers {
		wg.Go(func() { answers[i] = n.storm(during, c.nodes[i%len(c.nodes)], i, times, len(answers)) })
	}
	questions := make([]map[int]int, stormQueries*times*len(c.nodes))
	for i := range questions {
		wg.Go(func() { questions[i] = askBroadly(during, c.nodes[i%len(c.nodes)]) })
	}
	var took []time.Duration
	var failed error
	wg.Go(func() { took, failed = n.ask(during, c.nodes[0]) })

	const series = 5000
	round := time.Duration(series) * time.Second / time.Duration(n.Rate)
	load := benchmarks.WorkloadConfig{Series: series, Rounds: int(n.For/round) + 1, Start: time.Now(), Interval: round, Seed: 1}
	cfg := benchmarks.Config{URLs: writeURLs(c.nodes...), Tenant: quiet, Live: true, Rate: float64(n.Rate), Server: c.processes()}
	if n.Profile != "" && times > 1 {
		cfg.Profiles = []benchmarks.Profile{{URL: c.nodes[0].admin + "/debug/pprof/profile", Path: n.Profile}}
	}
	report, err := runLoad(ctx, cfg, load)
	done()
	wg.Wait()
	if err = errors.Join(err, failed); err != nil {
		return p99, err
	}
	all := make(map[int]int)
	for _, some := range append(answers, questions...) {
		for status, n := range some {
			all[status] += n
		}
	}
	text := ""
	for _, status := range slices.Sorted(maps.Keys(all)) {
		text += fmt.Sprintf("%d x %d ", all[status], status)
	}
	var peak []string
	for _, s := range c.nodes {
		bytes, err := s.processes().PeakRSS()
		if err != nil {
			return p99, err
		}
		peak = append(peak, fmt.Sprintf("%.0f", mb(bytes)))
	}
	slices.Sort(took)
	queries := func(part float64) float64 { return 1000 * took[int(part*float64(len(took)-1))].Seconds() }
	writes := report.Steady.LatencyMillis
	l.printf("| at %d times its limits | %s| %.1f/%.1f | %.1f/%.1f | %d | %s |\n", times, text, writes.P50, writes.P99, queries(0.5), queries(0.99), report.Errors(), strings.Join(peak, "/"))
	return [2]float64{writes.P99, queries(0.99)}, nil
}

// storm sends samples and queries of the loud tenant until ctx ends, and counts the answers.
// A tenth of the samples are of new series.
func (n *neighbour) storm(ctx context.Context, s *server, sender, times, senders int) map[int]int {
	answers := make(map[int]int)
	pause := time.Duration(senders) * stormBatch * time.Second / time.Duration(n.Rate*times)
	next := time.NewTicker(pause)
	defer next.Stop()
	for i := 0; waiting.On(ctx, next.C) == nil; i++ {
		answers[send(ctx, http.MethodPost, s.http+"/api/v1/write", stormBody(sender, i))]++
	}
	return answers
}

// askBroadly sends one query over everything of the loud tenant after the other until ctx
// ends, and counts the answers.
func askBroadly(ctx context.Context, s *server) map[int]int {
	answers := make(map[int]int)
	query := url.Values{"query": {`sum by (job) (rate({__name__=~"storm.*"}[5m]))`}, "nocache": {"1"}}
	for ctx.Err() == nil {
		answers[send(ctx, http.MethodGet, s.http+"/api/v1/query?"+query.Encode(), nil)]++
	}
	return answers
}

// stormBody returns a request of remote write.
func stormBody(sender, request int) []byte {
	r := prompb.WriteRequest{Timeseries: make([]prompb.TimeSeries, stormBatch)}
	now := time.Now().UnixMilli()
	for i := range r.Timeseries {
		name := fmt.Sprintf("%d-%d", sender, i)
		if i%10 == 0 {
			name = fmt.Sprintf("%d-%d-%d", sender, i, request)
		}
		r.Timeseries[i] = prompb.TimeSeries{
			Labels:  []prompb.Label{{Name: "__name__", Value: "storm"}, {Name: "instance", Value: name}, {Name: "job", Value: "storm"}},
			Samples: []prompb.Sample{{Timestamp: now, Value: float64(request)}},
		}
	}
	body, err := r.Marshal()
	if err != nil {
		panic(err) // it has no cause
	}
	return s2.EncodeSnappy(nil, body)
}

// send sends a request of the loud tenant and returns its status, or 0 without an answer.
func send(ctx context.Context, method, target string, body []byte) int {
	header := http.Header{"Content-Type": {"application/x-protobuf"}, "Content-Encoding": {"snappy"}}
	header.Set(tenantHeader, loud)
	status, _, err := exchange(ctx, method, target, header, body, 0)
	if err != nil {
		return 0
	}
	return status
}

// ask sends one query of the quiet tenant after the other, and returns how long they took.
func (n *neighbour) ask(ctx context.Context, s *server) (took []time.Duration, err error) {
	query := url.Values{"query": {`sum by (job) (rate(http_requests_total[1m]))`}, "nocache": {"1"}}
	for {
		start := time.Now()
		_, err := s.call(ctx, http.MethodGet, s.http+"/api/v1/query?"+query.Encode(), http.Header{tenantHeader: {quiet}})
		if ctx.Err() != nil {
			return took, nil //nolint:nilerr // it was to end
		}
		if err != nil {
			return nil, err
		}
		took = append(took, time.Since(start))
		if waiting.For(ctx, 50*time.Millisecond) != nil {
			return took, nil //nolint:nilerr // likewise
		}
	}
}
