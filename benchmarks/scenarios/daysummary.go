package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/quorate/quorate/benchmarks"
)

// dayResult is what a day has come to.
type dayResult struct {
	acknowledged, found benchmarks.Counts
	failures            int
	firstFailure        error
	// behind is how far the samples were behind the clock at midnight.
	behind time.Duration
	// sealed is the sum of the day's sets, with the results of rules.
	sealed        sealedSet
	archivedBytes int64 // of sealed files
	peakDisk      int64
	// loaded is the usage after the last write, and counted that after the count.
	loaded, counted dayUsage

	ruleEvaluations, ruleFailures, ruleMisses, ruleResults float64
	// registered counts how often a series was registered in the next bucket before that began.
	registered float64
	restored   *dayRestore // nil without a restore
}

// dayRestore is what new servers have made of the archive.
type dayRestore struct {
	ready time.Duration
	found benchmarks.Counts
}

// count asks the servers what they have.
func (r *dayRun) count(ctx context.Context) error {
	result := &r.result
	result.acknowledged, result.failures, result.firstFailure = r.record.acknowledged, r.record.failures, r.record.firstFailure
	var errs [6]error
	result.loaded, errs[0] = r.usage()
	result.archivedBytes, errs[1] = diskUsage(r.archive, ".qblock")
	errs[2] = r.readCounters(ctx)
	result.found, errs[3] = r.feed.Count(ctx)
	end := r.feed.Time().Add(time.Hour)
	result.ruleResults, errs[4] = r.cluster.nodes[0].query(ctx, fmt.Sprintf("max(count_over_time(%s[%.0fs]))", ruleResult, end.Sub(r.plan.start).Seconds()), end)
	result.counted, errs[5] = r.usage()
	return errors.Join(errs[:]...)
}

func (r *dayRun) readCounters(ctx context.Context) error {
	for _, s := range r.cluster.nodes {
		families, err := s.metrics(ctx)
		if err != nil {
			return err
		}
		evaluations := families["quorate_rule_evaluations_total"]
		r.result.ruleEvaluations += sum(evaluations, "")
		r.result.ruleFailures += sum(evaluations, "") - sum(evaluations, "ok")
		r.result.ruleMisses += sum(families["quorate_rule_group_evaluations_missed_total"], "")
		r.result.registered += sum(families["quorate_router_warmed_series_total"], "")
	}
	return nil
}

// check returns why the day has failed.
func (r *dayResult) check() error {
	var errs []error
	if r.found != r.acknowledged {
		errs = append(errs, fmt.Errorf("%w: %+v of %+v", benchmarks.ErrReadBack, r.found, r.acknowledged))
	}
	if r.restored != nil && r.restored.found != r.acknowledged {
		errs = append(errs, fmt.Errorf("after the restore: %w: %+v of %+v", benchmarks.ErrReadBack, r.restored.found, r.acknowledged))
	}
	if r.failures > 0 {
		errs = append(errs, fmt.Errorf("%d requests failed, the first: %w", r.failures, r.firstFailure))
	}
	if r.ruleFailures > 0 {
		errs = append(errs, fmt.Errorf("%.0f evaluations of rules failed", r.ruleFailures))
	}
	if r.ruleResults == 0 {
		errs = append(errs, errors.New("the rules stored no result"))
	}
	return errors.Join(errs...)
}

// summary returns the figures of the day and of its phases as Markdown.
func (r *dayRun) summary() string {
	var b strings.Builder
	result := &r.result
	row := func(name, format string, args ...any) {
		b.WriteString("| " + name + " | " + fmt.Sprintf(format, args...) + " |\n")
	}
	ms := func(d time.Duration) float64 { return d.Seconds() * 1000 }
	phases := make(map[dayPhase]*phaseRecord)
	for _, p := range r.record.phases {
		phases[p.phase] = p
	}
	samples, sealed := float64(result.acknowledged.Total()), float64(result.sealed.Samples)
	latency, delay := worstMinute(r.record.holds)
	const mib, gb = 1 << 20, 1e9

	fmt.Fprintf(&b, "%d series every %v for %.1f hours, %g %% churn an hour, %d %% native histograms; remote write %s; nodes: %d\n\n| | |\n|---|---|\n",
		r.Series, r.Interval, r.feed.Time().Sub(r.plan.start).Hours(), 100*r.Churn, 2*r.Histograms, r.Protocol, r.Nodes)
	row("samples", "%d floats, %d histograms", result.acknowledged.Floats, result.acknowledged.Histograms)
	row("missing", "%d floats, %d histograms; counted in %.0f s", result.acknowledged.Floats-result.found.Floats,
		result.acknowledged.Histograms-result.found.Histograms, result.counted.at.Sub(result.loaded.at).Seconds())
	if restored := result.restored; restored != nil {
		row("missing after a restore", "%d floats, %d histograms; ready in %.1f s", result.acknowledged.Floats-restored.found.Floats,
			result.acknowledged.Histograms-restored.found.Histograms, restored.ready.Seconds())
	}
	row("failed requests", "%d", result.failures)
	row("rules", "%.0f evaluations, %.0f failed, %.0f turns of a group missed; the first rule stored results %.0f times",
		result.ruleEvaluations, result.ruleFailures, result.ruleMisses, result.ruleResults)
	row("peak memory of a node", "%d MiB; %d MiB with the count", result.loaded.peakRSS/mib, result.counted.peakRSS/mib)
	row(fmt.Sprintf("p99 of writes in the worst minute at %.0f samples/s", float64(r.Series)/r.Interval.Seconds()), "%.1f ms; %.1f ms since they were due", ms(latency), ms(delay))
	device, _ := worstMinute(r.record.probes)
	row("p99 of the device's own fsync in its worst minute", "%.1f ms", ms(device))
	ratio := "no write ended during the seal"
	if sealing, rest := benchmarks.LatencyOf(phases[phaseSeal].writes).P99, benchmarks.LatencyOf(phases[phaseRest].writes).P99; sealing > 0 {
		ratio = fmt.Sprintf("%.1f / %.1f ms = %.2f", ms(sealing), ms(rest), ms(sealing)/ms(rest))
	}
	row("p99 while sealing / p99 at rest", "%s", ratio)
	row("midnight", "%.0f s behind the clock; %.0f registrations of series in the next bucket", result.behind.Seconds(), result.registered)
	row("seal", "%.1f s; in the archive %.1f s later", phases[phaseSeal].seconds(), phases[phaseUpload].seconds())
	row("bytes per sample on a node's disk", "%.2f in the sealed day; %.2f for all files at their peak (%.2f GB)",
		float64(result.sealed.Bytes)/sealed, float64(result.peakDisk)/float64(r.Nodes)/samples, float64(result.peakDisk)/float64(r.Nodes)/gb)
	row("bytes per sample in the archive", "%.2f in the sealed day; %.2f for all files (%.2f GB)",
		float64(result.archivedBytes)/sealed, float64(result.loaded.archiveBytes)/samples, float64(result.loaded.archiveBytes)/gb)
	row("CPU per sample", "%.2f µs in all servers; %.2f µs in the generator", result.loaded.server.Seconds()*1e6/samples, result.loaded.generator.Seconds()*1e6/samples)

	b.WriteString("\n| phase | s | samples/s | writes | p50/p99/max ms | queries | p50/p99/max ms | device's fsync p50/p99/max ms |\n|---|---|---|---|---|---|---|---|\n")
	for _, p := range r.record.phases {
		w, q, f := benchmarks.LatencyOf(p.writes), benchmarks.LatencyOf(p.queries), benchmarks.LatencyOf(p.fsyncs)
		row(string(p.phase), "%.0f | %.0f | %d | %.1f/%.1f/%.1f | %d | %.0f/%.0f/%.0f | %.1f/%.1f/%.1f",
			p.seconds(), float64(p.samples)/max(p.seconds(), 1e-9), len(p.writes), ms(w.P50), ms(w.P99), ms(w.Max), len(p.queries), ms(q.P50), ms(q.P99), ms(q.Max),
			ms(f.P50), ms(f.P99), ms(f.Max))
	}
	return b.String()
}

func (p *phaseRecord) seconds() float64 { return p.ended.Sub(p.began).Seconds() }
