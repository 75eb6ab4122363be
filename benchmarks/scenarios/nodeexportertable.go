package main

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
)

// print writes the table of a system.
func (r *hostResult) print(l *lab) {
	row := func(name, format string, args ...any) { l.printf("| %s | %s |\n", name, fmt.Sprintf(format, args...)) }
	whole := func(v float64) string { return withCommas(int(math.Round(v))) }
	seconds, sent, asked := r.last.at.Sub(r.first.at).Seconds(), r.drained, r.asked
	perTarget, targets := math.Round(sent.samples/max(1, sent.scrapes)), len(r.agent.hosts.revisions)
	found := "not counted"
	if r.program == "" {
		found = whole(r.found)
	}

	l.printf("| | %s |\n|---|--:|\n", r.title)
	row("series: of a target; active; with replaced ones", "%s; %s; %s",
		whole(perTarget), whole(perTarget*float64(targets)), whole(perTarget*float64(targets+r.agent.hosts.relabelled)))
	row("samples/s", "%s", figure((r.last.samples-r.first.samples)/seconds))
	row("samples: sent; read back", "%s; %s", whole(sent.samples), found)
	row("CPU: cores", "%s", figure((r.last.cpu-r.first.cpu).Seconds()/seconds))
	row("peak memory: MB", "%s", figure(float64(r.peakMemory)/1e6))
	row("disk at the end, all replicas: MB; bytes per sample", "%s; %s", figure(float64(r.disk)/1e6), figure(float64(r.disk)/max(1, sent.samples)))
	row("alert queries, median, p99 and slowest: ms", "%s; %s; %s",
		figure(inMillis(asked.latency.P50)), figure(inMillis(asked.latency.P99)), figure(inMillis(asked.latency.Max)))
	row("alert queries: all; failed", "%s; %d", withCommas(asked.queries), asked.failedQueries)
	row("vmalert: failed rules; skipped evaluations", "%.0f; %.0f", asked.failedRules, asked.skipped)
	for _, rule := range slices.Sorted(maps.Keys(asked.active)) {
		if alerts := asked.active[rule]; alerts > 0 {
			row("active alerts at the end: "+rule, "%s", whole(alerts))
		}
	}
	row("vmagent: bytes sent per sample", "%s", figure(sent.sentBytes/max(1, sent.samples)))
	row("vmagent: failed scrapes; failed writes", "%.0f; %.0f", r.last.failedScrapes, sent.failedRequests)
	row("vmagent dropped: blocks; samples; queued bytes", "%.0f; %.0f; %.0f", sent.droppedBlocks, sent.droppedSamples, sent.droppedBytes)
	row("vmagent's pending bytes: peak; at the last scrapes", "%s; %s", whole(r.peakPending), whole(r.last.pendingBytes))
	l.printf("\n")
}

// failure returns why the figures of a system do not count, or nil.
func (r *hostResult) failure() error {
	if err := errors.Join(r.writeFailure(), r.alertFailure()); err != nil {
		return fmt.Errorf("%s: %w", r.title, err)
	}
	return nil
}

func (r *hostResult) writeFailure() (err error) {
	sent, h := r.drained, r.agent.hosts
	scrapes, due := r.last.scrapes-r.first.scrapes, float64(len(h.revisions))*r.last.at.Sub(r.first.at).Seconds()/h.interval.Seconds()
	switch {
	case sent.failedRequests+sent.droppedBlocks+sent.droppedSamples+sent.droppedBytes > 0:
		err = errors.New("vmagent has failed writes or dropped data")
	case r.last.failedScrapes > float64(h.relabelled): // a new label cancels the target's running scrape
		err = fmt.Errorf("%.0f scrapes failed", r.last.failedScrapes)
	case scrapes < 0.9*due-float64(h.relabelled):
		err = fmt.Errorf("vmagent made %.0f scrapes instead of %.0f; want a quiet machine, or fewer --targets", scrapes, due)
	default:
		return nil
	}
	return errors.Join(err, r.agent.explain())
}

func (r *hostResult) alertFailure() error {
	if a := r.asked; a.queries == 0 || a.failedQueries > 0 || a.failedRules > 0 {
		return errors.Join(fmt.Errorf("%d of %d queries and %.0f rules failed", a.failedQueries, a.queries, a.failedRules), r.alerts.explain())
	}
	return nil
}
