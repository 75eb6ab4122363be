package main

import (
	"context"
	"encoding/csv"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/benchmarks"
	"github.com/quorate/quorate/internal/base/waiting"
)

// timelineHeader names the columns of the timeline. Cores and disk are those of all nodes, and memory
// is that of the largest. A latency is empty if no request ended in its row.
const timelineHeader = "phase,seconds,sample_hours,samples_per_second,server_cores,generator_cores,rss_bytes,disk_bytes,archive_bytes," +
	"write_p50_ms,write_p99_ms,write_max_ms,query_max_ms,failed_requests,fsync_p50_ms,fsync_max_ms"

// dayUsage is what the processes use at one time.
type dayUsage struct {
	at                 time.Time
	server, generator  time.Duration // CPU time so far
	rss, peakRSS       int64         // of the largest node
	disk, archiveBytes int64
}

func (r *dayRun) usage() (u dayUsage, err error) {
	var errs [4]error
	u.at = time.Now()
	u.server, errs[0] = r.cluster.processes().CPU()
	u.generator, errs[1] = benchmarks.Processes{PIDs: []int{os.Getpid()}}.CPU()
	u.disk, errs[2] = diskUsage(r.cluster.dir, "")
	u.archiveBytes, errs[3] = diskUsage(r.archive, "")
	err = errors.Join(errs[:]...)
	for _, s := range r.cluster.nodes {
		rss, errRSS := s.processes().RSS()
		peak, errPeak := s.processes().PeakRSS()
		u.rss, u.peakRSS, err = max(u.rss, rss), max(u.peakRSS, peak), errors.Join(err, errRSS, errPeak)
	}
	return u, err
}

// writeTimeline writes three rows an interval until ctx ends. Nothing is buffered, so that a run that
// is killed leaves its rows.
func (r *dayRun) writeTimeline(ctx context.Context) (err error) {
	file, err := os.Create(filepath.Join(r.Out, dayTimelineFile))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	if _, err := fmt.Fprintln(file, timelineHeader); err != nil {
		return err
	}
	first, err := r.usage()
	if err != nil {
		return err
	}
	for before := first; waiting.For(ctx, r.Interval/3) == nil; {
		state, recent := r.record.now(), r.record.takeRecent()
		u, err := r.usage()
		if err != nil {
			return err
		}
		r.result.peakDisk = max(r.result.peakDisk, u.disk)
		took := u.at.Sub(before.at).Seconds()
		writes, queries, fsyncs := benchmarks.LatencyOf(recent.writes), benchmarks.LatencyOf(recent.queries), benchmarks.LatencyOf(recent.fsyncs)
		if _, err := fmt.Fprintf(file, "%s,%.2f,%.4f,%.0f,%.3f,%.3f,%d,%d,%d,%s,%s,%s,%s,%d,%s,%s\n",
			state.phase, u.at.Sub(first.at).Seconds(), state.newest.Sub(r.plan.start).Hours(), float64(recent.samples)/took,
			(u.server-before.server).Seconds()/took, (u.generator-before.generator).Seconds()/took, u.rss, u.disk, u.archiveBytes,
			millisOrEmpty(writes.P50), millisOrEmpty(writes.P99), millisOrEmpty(writes.Max), millisOrEmpty(queries.Max), recent.failures,
			millisOrEmpty(fsyncs.P50), millisOrEmpty(fsyncs.Max)); err != nil {
			return err
		}
		before = u
	}
	return nil
}

func millisOrEmpty(d time.Duration) string {
	if d == 0 {
		return ""
	}
	return strconv.FormatFloat(d.Seconds()*1000, 'f', 2, 64)
}

// timeline is a timeline that was read. Empty cells are NaN.
type timeline struct {
	phases  []dayPhase
	columns map[string][]float64
}

func readTimeline(path string) (t timeline, err error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return t, err
	}
	rows, err := csv.NewReader(strings.NewReader(string(text))).ReadAll()
	if err != nil {
		return t, fmt.Errorf("%s: %w", path, err)
	}
	if len(rows) < 2 || strings.Join(rows[0], ",") != timelineHeader {
		return t, fmt.Errorf("%s is no timeline, or has no rows", path)
	}
	t.columns = make(map[string][]float64)
	for _, row := range rows[1:] {
		t.phases = append(t.phases, dayPhase(row[0]))
		for i, name := range rows[0][1:] {
			value := math.NaN()
			if cell := row[i+1]; cell != "" {
				if value, err = strconv.ParseFloat(cell, 64); err != nil {
					return t, fmt.Errorf("%s: %w", path, err)
				}
			}
			t.columns[name] = append(t.columns[name], value)
		}
	}
	return t, nil
}
