package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/internal/base/durable"
	"github.com/quorate/quorate/internal/base/waiting"
)

// probeDevice measures the disk's own latency until ctx ends. Twenty times a second, it overwrites
// one page of a file beside the data directories and fsyncs it. No write can be faster than that.
func (r *dayRun) probeDevice(ctx context.Context) (err error) {
	f, err := os.Create(filepath.Join(filepath.Dir(r.cluster.dir), "fsync-probe"))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	page := make([]byte, 4096)
	for waiting.For(ctx, 50*time.Millisecond) == nil {
		began := time.Now()
		if _, err := f.WriteAt(page, 0); err != nil {
			return err
		}
		if err := durable.SyncData(f); err != nil {
			return err
		}
		r.record.synced(time.Since(began))
	}
	return nil
}

// profile writes CPU profiles of all nodes until ctx ends. Nobody knows how long a phase will take, so
// each profile is short, and `go tool pprof` adds up those of a phase. One that spans two has both names.
func (r *dayRun) profile(ctx context.Context) error {
	dir := filepath.Join(r.Out, "profiles")
	if err := os.Mkdir(dir, 0o755); err != nil {
		return err
	}
	g, ctx := errgroup.WithContext(ctx)
	for _, s := range r.cluster.nodes {
		g.Go(func() error {
			for n := 0; ; n++ {
				phase := r.record.now().phase
				profile, err := s.call(ctx, http.MethodGet, fmt.Sprintf("%s/debug/pprof/profile?seconds=%.0f", s.admin, max(1, r.Interval.Seconds()*2/3)), nil)
				if next := r.record.now().phase; next != phase {
					phase += "+" + next
				}
				if err == nil {
					err = os.WriteFile(filepath.Join(dir, fmt.Sprintf("%s-%04d-%s.pprof", phase, n, s.name)), profile, 0o644)
				}
				if err != nil {
					r.record.failed(ctx, fmt.Errorf("profile: %w", err))
					return nil
				}
			}
		})
	}
	return g.Wait()
}
