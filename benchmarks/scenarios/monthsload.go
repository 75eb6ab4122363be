package main

import (
	"bytes"
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/klauspost/compress/s2"
	"github.com/prometheus/prometheus/prompb"
	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/internal/base/waiting"
)

// load writes a dataset to servers, day by day up to a time. Some of them seal the past days.
func (d dataset) load(ctx context.Context, end time.Time, servers []*server, sealing ...*server) error {
	start := end.Truncate(day).Add(-time.Duration(d.days) * day)
	pods := make([]*pod, d.pods)
	for i := range pods {
		pods[i] = d.newPod(i, start)
	}
	return eachDay(ctx, end, d.days, sealing, func(ctx context.Context, writes *errgroup.Group, _, to time.Time) {
		for _, p := range pods {
			writes.Go(func() error { return writeToAll(ctx, p.until(to), servers) })
		}
	})
}

// eachDay calls write for some whole days and then for the rest, up to a time. It has servers seal
// each whole day when its writes are done.
func eachDay(ctx context.Context, end time.Time, days int, sealing []*server, write func(ctx context.Context, writes *errgroup.Group, from, to time.Time)) error {
	seals, ctx := errgroup.WithContext(ctx)
	seals.SetLimit(8)
	for from := end.Truncate(day).Add(-time.Duration(days) * day); from.Before(end); from = from.Add(day) {
		to, whole := from.Add(day), !from.Add(day).After(end)
		if !whole {
			to = end
		}
		var writes errgroup.Group
		writes.SetLimit(4)
		write(ctx, &writes, from, to)
		if err := writes.Wait(); err != nil {
			return errors.Join(err, seals.Wait())
		}
		for i := 0; whole && i < len(sealing); i++ {
			seals.Go(func() error {
				_, err := sealing[i].seal(ctx, from)
				return err
			})
		}
	}
	return seals.Wait()
}

func writeToAll(ctx context.Context, series []prompb.TimeSeries, servers []*server) error {
	message, err := (&prompb.WriteRequest{Timeseries: series}).Marshal()
	body := s2.EncodeSnappy(nil, message)
	for i := 0; i < len(servers) && err == nil; i++ {
		err = remoteWrite(ctx, servers[i].http+"/api/v1/write", body)
	}
	return err
}

// remoteWrite sends a request of remote write, again while the server asks for that.
func remoteWrite(ctx context.Context, target string, body []byte) error {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	header := http.Header{"Content-Type": {"application/x-protobuf"}, "Content-Encoding": {"snappy"}, "X-Prometheus-Remote-Write-Version": {"0.1.0"}}
	for {
		status, _, err := fetch(ctx, http.MethodPost, target, header, body)
		if status != http.StatusServiceUnavailable || waiting.For(ctx, 100*time.Millisecond) != nil {
			return err
		}
	}
}

// settleVictoriaMetrics has it merge its files, as it would have done over months.
func settleVictoriaMetrics(ctx context.Context, s *server) error {
	for _, path := range []string{"/internal/force_flush", "/internal/force_merge"} {
		if _, err := s.call(ctx, http.MethodGet, s.http+path, nil); err != nil {
			return err
		}
	}
	for {
		if err := waiting.For(ctx, time.Second); err != nil {
			return err
		}
		metrics, err := s.call(ctx, http.MethodGet, s.http+"/metrics", nil)
		if err != nil || bytes.Contains(metrics, []byte("\nvm_active_force_merges 0\n")) {
			return err
		}
	}
}
