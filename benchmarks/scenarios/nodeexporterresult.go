package main

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/quorate/quorate/benchmarks"
)

// hostResult is what the scenario node-exporter measures of one system. Its steps are called in the order of this file.
type hostResult struct {
	entrant
	agent  *vmagent
	queue  string // the system's, in vmagent
	alerts *vmalert

	first, last hostReading  // around the measured time
	drained     agentReading // when all samples are sent
	asked       alertReading
	peakPending float64 // bytes
	peakMemory  int64
	disk        int64
	found       float64 // samples; only of Quorate
}

// hostReading is what a system has used and was sent so far.
type hostReading struct {
	agentReading
	at  time.Time
	cpu time.Duration
}

func (r *hostResult) begin(ctx context.Context) error {
	err := r.observe(ctx)
	r.first = r.last
	return err
}

func (r *hostResult) observe(ctx context.Context) error {
	sent, err := r.agent.read(ctx, r.queue)
	if err != nil {
		return err
	}
	cpu, err := r.processes().CPU()
	r.last, r.peakPending = hostReading{sent, time.Now(), cpu}, max(r.peakPending, sent.pendingBytes)
	return err
}

// end stops the alerts.
func (r *hostResult) end(ctx context.Context) (err error) {
	defer r.alerts.close()
	r.asked, err = r.alerts.read(ctx)
	return err
}

// rest measures memory and disk once the system is idle, and before readBack's queries can raise the peak.
func (r *hostResult) rest(ctx context.Context) (err error) {
	if _, err := r.settle(ctx, r.lag); err != nil {
		return err
	}
	if r.peakMemory, err = r.processes().PeakRSS(); err != nil {
		return err
	}
	if r.disk, err = diskUsage(r.lab.dir, ""); err != nil {
		return err
	}
	r.drained, err = r.agent.read(ctx, r.queue)
	return err
}

// readBack fails unless Quorate has exactly the samples that vmagent has queued for it. It counts
// metric by metric, because count_over_time drops the name.
func (r *hostResult) readBack(ctx context.Context) error {
	if r.program != "" {
		return nil
	}
	names, err := dataOf[[]string](r.reads.call(ctx, http.MethodGet, r.reads.http+"/api/v1/label/__name__/values", nil))
	if err != nil {
		return err
	}
	end := time.Now()
	seconds := int((end.Sub(r.agent.started) + time.Minute).Seconds())
	for _, name := range names {
		found, err := r.reads.query(ctx, fmt.Sprintf(`sum(count_over_time({__name__=%q, job="node"}[%ds])) or vector(0)`, name, seconds), end)
		if err != nil {
			return err
		}
		r.found += found
	}
	if r.found != r.drained.samples {
		return fmt.Errorf("%w: %.0f of %.0f", benchmarks.ErrReadBack, r.found, r.drained.samples)
	}
	return nil
}
