package reader_test

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/prometheus/model/labels"
	upstream "github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/util/annotations"
	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/base/durable"
	"github.com/quorate/quorate/internal/cluster/replicas"
	"github.com/quorate/quorate/internal/model/queryctx"
	"github.com/quorate/quorate/internal/model/wire"
	"github.com/quorate/quorate/internal/testing/testhistograms"
	. "github.com/quorate/quorate/internal/testing/testrig"
	"github.com/quorate/quorate/internal/testing/testsize"
	"github.com/quorate/quorate/promql"
	"github.com/quorate/quorate/tsdbshard"
	"github.com/quorate/quorate/tsdbshard/chunk"
	"github.com/quorate/quorate/tsdbshard/sealedfile"
)

// Native histograms of all kinds give the answers of Prometheus' engine over its own chunks: from
// memory, delta blocks, sealed files of the oldest and the newest format, and cold days.
func TestProtocol25HistogramsEqualPrometheus(t *testing.T) {
	t.Parallel()
	queries := testsize.Of(80, 200)
	seen := agreement{uncounted: true}
	with := newStrictEngine(t, causes{"native_histograms": histogramCauses})
	without := engineOf(t, prometheus.NewRegistry(), true)
	for round := range testsize.Rounds(t, 2) {
		t.Run(fmt.Sprint("round ", round), func(t *testing.T) {
			h := &histogramHistory{history: newHistory(t, NewRigOf(t, 2*(round%2)), rand.New(rand.NewPCG(testsize.Seed(t, 36), uint64(round))), Now.Truncate(time.Hour).UnixMilli())}
			for _, event := range []func(*testing.T){h.writeAll, h.flushAll, h.sealAll, h.changeSealed, h.cool} {
				event(t)
				for range queries {
					q, ctx := h.histogramQuery(), pick(h.rng, t.Context(), queryctx.WithoutCache(t.Context()))
					oracle := func(q query) evaluated { return q.over(ctx, t, promql.ForTenant(h.model, h.Tenant), without) }
					got, want := with.run(ctx, t, h.Rig, q), oracle(q)
					if resetConflict(got) == "" && !q.hasStepWithResetConflict(want, oracle) {
						delete(want.Warnings, resetConflict(want))
					}
					seen.compare(t, q, compacted(got), compacted(want))
				}
			}
		})
	}
	taken := counterOf(t, with.registry, "quorate_query_evaluations_total", "kernels")
	t.Logf("%v; %d all by kernels", &seen, taken)
	if seen.values < 10*seen.queries || taken < seen.queries*19/20 {
		t.Error("hardly anything was compared")
	}
}

// Earlier releases have stored such histograms. Prometheus would add them for ever.
func TestAStoredZeroThresholdOfNaNCountsAsZero(t *testing.T) {
	t.Parallel()
	checkThresholdIsZero(t, math.NaN(), func(series, sample int) bool { return sample >= 100*series })
}

// Earlier releases have stored it for OTLP's threshold of 0. The change to 0 is no counter reset.
func TestTheFormerZeroThresholdOfOTLPCountsAsZero(t *testing.T) {
	t.Parallel()
	checkThresholdIsZero(t, 1e-128, func(series, sample int) bool { return sample < 200*series })
}

// checkThresholdIsZero stores some samples with a zero threshold, and expects the answers for a threshold of 0.
func checkThresholdIsZero(t *testing.T, threshold float64, has func(series, sample int) bool) {
	t.Helper()
	h := &histogramHistory{history: newHistory(t, NewRigOf(t, 2), rand.New(rand.NewPCG(1, 1)), Now.Truncate(time.Hour).UnixMilli())}
	h.start -= Hour
	h.PlanShards(t, 1, quorate.TimeRange{Start: h.start, End: h.start + Hour}, wire.ShardHashVersion, 2)
	for s := range 4 {
		ls, samples := labels.FromStrings("__name__", "m", "inst", fmt.Sprint(s)), testhistograms.Kind{Floats: s == 0, Observations: 3}.Series(h.rng, h.start, 20_000, 540)
		_, err := h.model.Append(t.Context(), h.Tenant, requestOfSamples(ls, samples))
		require.NoError(t, err)
		for i, sample := range samples {
			switch {
			case !has(s, i):
			case s == 0:
				sample.FH.ZeroThreshold = threshold
			default:
				sample.H.ZeroThreshold = threshold
			}
		}
		_, err = h.Append(t.Context(), h.Tenant, requestOfSamples(ls, samples))
		require.NoError(t, err)
	}
	seen, with, without := agreement{uncounted: true}, engineOf(t, prometheus.NewRegistry(), false), engineOf(t, prometheus.NewRegistry(), true)
	for _, event := range []func(*testing.T){func(*testing.T) {}, h.flushAll, h.sealAll} {
		event(t)
		for _, text := range []string{"rate(m[5m])", "sum(increase(m[2h]))", "histogram_count(rate(m[2h]))", "sum(m)", "irate(m[5m])", "sum_over_time(m[1m])", "rate(m[5m]) + rate(m[9m])", "resets(m[3h])", "m"} {
			q := query{text: text, start: h.start, end: h.start + 3*Hour, step: Hour / 3}
			want := compacted(q.over(t.Context(), t, promql.ForTenant(h.model, h.Tenant), without))
			require.NoError(t, want.Err)
			seen.compare(t, q, compacted(q.run(t.Context(), t, h.Rig, with)), want)
			seen.compare(t, q, compacted(q.run(t.Context(), t, h.Rig, without)), want)
		}
	}
	require.Positive(t, seen.values)
}

// compacted removes empty buckets, which depend on chunks and which no client sees.
func compacted(e evaluated) evaluated {
	switch v := e.Value.(type) {
	case upstream.Vector:
		for i := range v {
			if v[i].H != nil {
				v[i].H = v[i].H.Copy().Compact(0)
			}
		}
	case upstream.Matrix:
		for _, s := range v {
			for i, p := range s.Histograms {
				s.Histograms[i].H = p.H.Copy().Compact(0)
			}
		}
	}
	return e
}

// histogramHistory has three past buckets, each of which stands for a day.
type histogramHistory struct {
	*history
	late []*wire.WriteRequest
}

var histogramMetrics = []string{"usual", "custom", "rescaled", "gauge", "any"}

func (h *histogramHistory) writeAll(t *testing.T) {
	h.start -= Hour
	h.PlanShards(t, 1, quorate.TimeRange{Start: h.start, End: h.start + Hour}, wire.ShardHashVersion, 2)
	for s := range 4 * len(histogramMetrics) {
		name, kind := histogramMetrics[s/4], testhistograms.Any(h.rng)
		kind.Huge = false // Prometheus then rounds, and finds false resets where its chunks begin
		if name != "any" {
			kind.Gauge, kind.Odd, kind.Custom, kind.Rescales = name == "gauge", false, name == "custom", name == "rescaled"
		}
		if !kind.Odd && s%4 == 3 { // from 128 observations on, a bucket is above 2^53 and still exact
			kind.Shift, kind.Observations = 46, 60
		}
		ls := labels.FromStrings("__name__", name, "inst", fmt.Sprint(s%4), "job", fmt.Sprint(s%2))
		skipped, interval := pick(h.rng, 0, h.rng.Int64N(Hour)), pick[int64](h.rng, 12_000, 30_000)
		samples := kind.Series(h.rng, h.start+skipped, interval, int((3*Hour-2*skipped)/interval))
		late := h.rng.IntN(len(samples))
		h.send(t, requestOfSamples(ls, samples[:late]), requestOfSamples(ls, samples[late+1:]))
		if in := requestOfSamples(ls, samples[late:late+1]); s%4 == 0 {
			h.late = append(h.late, in)
		} else if s%4 == 1 {
			h.send(t, in)
		}
	}
}

func requestOfSamples(ls labels.Labels, samples []chunk.Sample) *wire.WriteRequest {
	in := (&Sent{Metrics: []Metric{{Labels: ls}}}).Request()
	for _, s := range samples {
		switch {
		case s.H != nil:
			in.Histograms = append(in.Histograms, wire.RequestHistogram{Timestamp: s.T, StartTimestamp: s.ST, Encoded: wire.AppendHistogram(nil, s.H)})
		case s.FH != nil:
			in.Histograms = append(in.Histograms, wire.RequestHistogram{Timestamp: s.T, StartTimestamp: s.ST, Encoded: wire.AppendFloatHistogram(nil, s.FH)})
		default:
			in.Timestamps, in.Values = append(in.Timestamps, s.T), append(in.Values, s.V)
		}
	}
	in.Series[0].FloatEnd, in.Series[0].HistogramEnd = uint32(len(in.Values)), uint32(len(in.Histograms))
	return in
}

func (h *histogramHistory) send(t *testing.T, requests ...*wire.WriteRequest) {
	for _, in := range requests {
		_, err := h.model.Append(t.Context(), h.Tenant, in)
		require.NoError(t, err)
		_, err = h.Append(t.Context(), h.Tenant, in)
		require.NoError(t, err)
	}
}

func (h *histogramHistory) eachBucket(t *testing.T, do func(*testing.T)) {
	for i := range int64(3) {
		h.touched.T = h.start + i*Hour
		do(t)
	}
}

func (h *histogramHistory) flushAll(t *testing.T) { h.eachBucket(t, h.flush) }
func (h *histogramHistory) sealAll(t *testing.T)  { h.eachBucket(t, h.sealBucket) }

func (h *histogramHistory) changeSealed(t *testing.T) {
	from := h.start + h.rng.Int64N(2*Hour)
	h.delete(t, from, from+h.rng.Int64N(Hour), labels.MustNewMatcher(labels.MatchEqual, "inst", "2"))
	h.send(t, h.late...)
	h.awaitKeeper(t)
}

// archivedFile stands for an object of an archive.
type archivedFile struct{ durable.File }

func (archivedFile) Reachable() error                                     { return nil }
func (archivedFile) Prefetch(context.Context, []durable.Range, int) error { return nil }
func (archivedFile) Cached() bool                                         { return false }
func (archivedFile) Forget()                                              {}
func (archivedFile) Close() error                                         { return nil }

// cool merges the overlays, and reads all sealed sets as cold ones.
func (h *histogramHistory) cool(t *testing.T) {
	h.sealAll(t)
	h.eachBucket(t, func(t *testing.T) {
		for _, set := range h.Client.Map().Bucket(1, h.touched.T).Sets {
			cfg := h.ShardConfig(set.ID)
			f, err := cfg.Disk.Open(filepath.Join(cfg.Dir, sealedfile.Name(set.Sealed.File)))
			require.NoError(t, err)
			t.Cleanup(func() { f.Close() })
			cfg.Dir, cfg.Remote = t.TempDir(), func(tsdbshard.FileInfo) durable.RemoteFile { return archivedFile{f} }
			cold, err := sealedfile.OpenRemote(cfg.ForSealed(), set.Sealed.Index, set.Bounds.Range, set.Sealed.File)
			require.NoError(t, err)
			t.Cleanup(func() { cold.Close() })
			h.Home(set).Add(replicas.NewSealed(set.ID, cold))
		}
	})
}

// histogramCauses matches sums of raw counters without their buckets. At a reset, Prometheus may warn.
const histogramCauses = `(histogram_(count|sum|avg)|absent|timestamp)\(((sum|avg)_over_time|sum[^[]*(_over_time|$))`

func (h *histogramHistory) histogramQuery() query {
	rng := h.rng
	q := query{step: pick(rng, 30_000, 123_456, Hour/4, Hour), end: h.start + rng.Int64N(3*Hour+Hour/2)}
	unit := pick(rng, 1, 6000, Hour) // so that windows end at samples and at buckets
	q.end = (q.end + unit - 1) / unit * unit
	q.start = q.end - q.step*pick(rng, 0, rng.Int64N(6))
	name := pick(rng, histogramMetrics...)
	selector := name + pick(rng, "", `{job="1"}`, fmt.Sprintf(`{inst="%d"}`, rng.IntN(4)))
	function := pick(rng, "rate", "increase")
	if rng.IntN(2) == 0 {
		function = pick(rng, "delta", "irate", "idelta", "resets", "changes", "first_over_time", "last_over_time", "count_over_time", "sum_over_time", "avg_over_time", "max_over_time")
	}
	forms := []string{"$", "$", "histogram_count($)", "histogram_sum($) > 0.1", "max(histogram_avg($))", "histogram_count($ * 2)", "sum by (job) (histogram_count($))"}
	forms = append(forms, "count($)", "absent($)", "timestamp($)", "$ / 0", "3 * $ / 7", "$ > 0", "1 / $", "min($)", "+topk(9, $)", "$ * on (inst) group by (inst) (usual)")
	if name != "any" { // Prometheus' sum of odd histograms depends on their order
		forms = append(forms, "sum($)", "sum by (job) ($)", "histogram_count(sum($))", "histogram_sum(sum by (job) ($))", "histogram_fraction(0, 0.05, sum($))",
			"avg($)", "avg by (job) (-$)", "avg($ * time())", "sum($ or vector(1))", "$ + $", "histogram_sum($) != 0", "last_over_time(($)[9m:2m])")
	}
	if function == "rate" {
		forms = append(forms, "histogram_quantile(0.9, $)")
	}
	call := fmt.Sprintf("%s(%s[%s]%s)", function, selector, pick(rng, "40s", "5m", "20m", "1h", "130m", "4h"), pick(rng, "", "", " offset 7m"))
	if rng.IntN(4) == 0 {
		call = selector
	}
	q.text = strings.ReplaceAll(pick(rng, forms...), "$", call)
	return q
}

// resetConflict returns the key of a result's warning about conflicting counter resets, or "".
func resetConflict(e evaluated) string {
	for key, warning := range e.Warnings {
		if errors.Is(warning, annotations.HistogramCounterResetCollisionWarning) {
			return key
		}
	}
	return ""
}

// hasStepWithResetConflict reports whether a query's warning about counter resets also comes with one of its
// steps alone. If not, Prometheus has compared the first sample of a window with one of the step before.
// A kernel need not have read that sample, as after the end of a bucket.
func (q query) hasStepWithResetConflict(whole evaluated, oracle func(query) evaluated) bool {
	if resetConflict(whole) == "" {
		return false
	}
	for at := q.start; at <= q.end; at += max(q.step, 1) {
		if resetConflict(oracle(query{text: q.text, start: at, end: at})) != "" {
			return true
		}
	}
	return false
}
