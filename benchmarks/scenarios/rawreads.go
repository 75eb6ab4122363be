package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/klauspost/compress/s2"
	"github.com/prometheus/prometheus/prompb"
)

// rawReads compares the CPU time of exports and range selectors with VictoriaMetrics', and that of
// remote read with Prometheus'.
type rawReads struct {
	System string `default:"quorate" enum:"quorate,quorate-3,baseline,baseline-3" help:"What is compared with the peers."`
	Builds builds `embed:""`

	Pods  int    `default:"200" help:"Pods at a time, in multiples of 20."`
	Hours int    `default:"6" help:"Hours of samples in a sealed day, and again until now."`
	Times int    `default:"3" help:"How often each read is measured."`
	Keep  string `placeholder:"DIR" help:"Keep the data there, and load only what is missing."`
}

// rawSelection is the samples of a metric before some time.
type rawSelection struct {
	title, metric string
	span          time.Duration
	end           time.Time
}

// rawRequest is one way to read a selection.
type rawRequest struct {
	title, path string
	header      http.Header
	body        []byte // of a remote read
}

func (r *rawReads) run(ctx context.Context, l *lab) error {
	if r.Pods < podsOfNode || r.Pods%podsOfNode != 0 || r.Hours < 1 || r.Hours > 24 {
		return fmt.Errorf("%d pods over %d hours: want a multiple of %d pods, and 1 to 24 hours", r.Pods, r.Hours, podsOfNode)
	}
	own, names := l.part(r.Keep, fmt.Sprintf("raw-%d-%d-%s", r.Pods, r.Hours, r.System)), []string{r.System, "victoriametrics", "prometheus"}
	sealedEnd := func(now time.Time) time.Time { return fleetEnd(now).Truncate(day).Add(-day) }
	var all lineup
	defer func() { all.kill() }()
	loaded, err := own.loadOnce(func(now time.Time) (err error) {
		if all, err = r.Builds.startLineup(ctx, own, names); err != nil {
			return err
		}
		parts := newFleet(r.Pods, usualPodLife, false)
		if err := loadFleet(ctx, all, parts, r.Hours, sealedEnd(now)); err != nil {
			return err
		}
		return loadFleet(ctx, all, parts, r.Hours, fleetEnd(now))
	})
	if err == nil && all == nil {
		all, err = r.Builds.startLineup(ctx, own, names)
	}
	if err != nil {
		return err
	}
	l.printf("%s pods. CPU time of the servers for one read. The machine: %s.\n", withCommas(r.Pods), describeMachine())
	var plain, compressed, samples, chunks []rawRequest
	for _, s := range append(r.selections("open", fleetEnd(loaded)), r.selections("sealed", sealedEnd(loaded))...) {
		plain, compressed = append(plain, s.asText("identity")...), append(compressed, s.asText("gzip")...)
		samples = append(samples, s.asRemoteRead(prompb.ReadRequest_SAMPLES))
		chunks = append(chunks, s.asRemoteRead(prompb.ReadRequest_STREAMED_XOR_CHUNKS))
	}
	return errors.Join(
		r.compare(ctx, l, all[:2], "text", plain),
		r.compare(ctx, l, all[:2], "text with gzip", compressed),
		r.compare(ctx, l, lineup{all[0], all[2]}, "remote read of samples", samples),
		r.compare(ctx, l, lineup{all[0], all[2]}, "remote read of chunks", chunks),
	)
}

// selections returns many short series, series with long labels and their own times, and long series.
func (r *rawReads) selections(kind string, end time.Time) []rawSelection {
	end = end.Add(-time.Second)
	return []rawSelection{
		{kind + ", buckets, 10 min", "http_request_duration_seconds_bucket", 10 * time.Minute, end},
		{kind + ", containers, 1 h", "container_cpu_usage_seconds_total", time.Hour, end},
		{fmt.Sprintf("%s, requests, %d h", kind, r.Hours), "http_requests_total", time.Duration(r.Hours) * time.Hour, end},
	}
}

func (s rawSelection) asText(encoding string) []rawRequest {
	header, end := http.Header{"Accept-Encoding": {encoding}}, strconv.FormatInt(s.end.Unix(), 10)
	export := url.Values{"match[]": {s.metric}, "start": {strconv.FormatInt(s.end.Add(-s.span).Unix(), 10)}, "end": {end}}.Encode()
	query := url.Values{"query": {fmt.Sprintf("%s[%.0fs]", s.metric, s.span.Seconds())}, "time": {end}}.Encode()
	return []rawRequest{
		{title: s.title + ": JSON lines", path: "/export?" + export, header: header},
		{title: s.title + ": CSV", path: "/export/csv?format=__name__,pod,__value__,__timestamp__:unix_ms&" + export, header: header},
		{title: s.title + ": range selector", path: "/query?" + query, header: header},
	}
}

func (s rawSelection) asRemoteRead(kind prompb.ReadRequest_ResponseType) rawRequest {
	request := prompb.ReadRequest{AcceptedResponseTypes: []prompb.ReadRequest_ResponseType{kind}, Queries: []*prompb.Query{{
		StartTimestampMs: s.end.Add(-s.span).UnixMilli(), EndTimestampMs: s.end.UnixMilli(),
		Matchers: []*prompb.LabelMatcher{{Name: "__name__", Value: s.metric}},
	}}}
	message, _ := request.Marshal() // it has no field that can fail
	header := http.Header{"Content-Type": {"application/x-protobuf"}, "Content-Encoding": {"snappy"}, "Accept-Encoding": {"snappy"}}
	return rawRequest{title: s.title, path: "/read", header: header, body: s2.EncodeSnappy(nil, message)}
}

// compare prints a table of some requests.
func (r *rawReads) compare(ctx context.Context, l *lab, pair lineup, title string, requests []rawRequest) error {
	table := newRatioTable(l, title, pair)
	for _, request := range requests {
		took, err := turns{most: r.Times}.measure(len(pair), func(i int) (time.Duration, error) { return request.cost(ctx, pair[i]) })
		if err != nil {
			return fmt.Errorf("%s, %s: %w", title, request.title, err)
		}
		table.add(request.title, took)
	}
	table.end()
	return nil
}

// cost returns the mean CPU time of a few requests. An answer without series is an error.
func (r rawRequest) cost(ctx context.Context, e entrant) (time.Duration, error) {
	const requests, minBytes = 2, 512
	before, err := exactCPU(e.processes().PIDs)
	if err != nil {
		return 0, err
	}
	for range requests {
		status, head, err := exchange(ctx, http.MethodPost, e.reads.http+"/api/v1"+r.path, r.header, r.body, minBytes)
		if err != nil {
			return 0, fmt.Errorf("%s: %w", e.title, err)
		}
		if status != http.StatusOK || len(head) < minBytes {
			return 0, fmt.Errorf("%s answers %d with %q, want 200 with samples", e.title, status, head)
		}
	}
	after, err := exactCPU(e.processes().PIDs)
	return (after - before) / requests, err
}

// exactCPU returns the CPU time of the threads of processes. Processes.CPU counts in ticks of 10 ms.
func exactCPU(pids []int) (all time.Duration, _ error) {
	for _, pid := range pids {
		threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", pid)) // the pattern is valid
		if len(threads) == 0 {
			return 0, fmt.Errorf("CPU time of process %d: /proc has no schedstat of it", pid)
		}
		for _, file := range threads {
			var ran time.Duration
			text, err := os.ReadFile(file)
			if err == nil {
				_, err = fmt.Sscan(string(text), &ran)
			}
			if all += ran; err != nil && !errors.Is(err, fs.ErrNotExist) {
				return 0, fmt.Errorf("CPU time in %s: %w", file, err)
			}
		}
	}
	return all, nil
}
