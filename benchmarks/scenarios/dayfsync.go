package main

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"time"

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
