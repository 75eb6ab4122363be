package promql

import (
	"cmp"
	"context"
	"errors"
	"math"
	"net/http"
	"slices"
	"time"

	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/value"
	"github.com/prometheus/prometheus/prompb"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/tsdb/chunkenc"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/model/deltamark"
	"github.com/quorate/quorate/internal/model/writepath"
)

// Prometheus does not know the marks of deltas, neither as the engine of a fallback nor as the reader of a copy.

// withRealStarts returns the series of a selector for Prometheus' engine.
func withRealStarts(set storage.SeriesSet, hints *storage.SelectHints, starts startChoices) storage.SeriesSet {
	switch {
	case hints != nil && hints.Range > 0:
		return deltamark.Resolved(set, starts.ruleOf)
	case hints != nil && hints.Func == "start_timestamp": // it shows what was sent
		return wrapSamples(deltamark.Unmarked(set, starts.ruleOf), func(series labels.Labels, it chunkenc.Iterator) chunkenc.Iterator {
			return &onlyStarted{it, starts.ruleOf(series)}
		})
	}
	return deltamark.Unmarked(set, starts.ruleOf)
}

// onlyStarted turns the samples whose starts a rule has hidden into stale markers, so that start_timestamp has no value there.
type onlyStarted struct {
	chunkenc.Iterator
	rule deltamark.Rule
}

func (it *onlyStarted) isHidden() bool { return it.AtST() == 0 && it.rule.HidesAt(it.AtT()) }

// At returns the current float.
func (it *onlyStarted) At() (int64, float64) {
	if it.isHidden() {
		return it.AtT(), math.Float64frombits(value.StaleNaN)
	}
	return it.Iterator.At()
}

// AtFloatHistogram returns the current histogram.
func (it *onlyStarted) AtFloatHistogram(h *histogram.FloatHistogram) (int64, *histogram.FloatHistogram) {
	if it.isHidden() {
		return it.AtT(), &histogram.FloatHistogram{Sum: math.Float64frombits(value.StaleNaN)}
	}
	return it.Iterator.AtFloatHistogram(h)
}

// withoutDeltaRates returns the series of a remote read whose answer has no start timestamps. If the reader will take
// their rates, it would take a delta for a counter, so the first one ends the read.
func withoutDeltaRates(ctx context.Context, set storage.SeriesSet, hints *prompb.ReadHints) storage.SeriesSet {
	starts := startsOf(ctx)
	if !starts.areUsed() || !slices.Contains([]string{"rate", "increase", "irate", "resets"}, hints.GetFunc()) {
		return set
	}
	return wrapSamples(set, func(series labels.Labels, it chunkenc.Iterator) chunkenc.Iterator {
		return &deltaGuard{Iterator: it, series: series, rule: starts.of(series).deltaRule()}
	})
}

// deltaGuard fails at a delta. Its reader must not seek.
type deltaGuard struct {
	chunkenc.Iterator
	series labels.Labels
	rule   deltamark.Rule
	err    error
	// These are of the last sample that had a start. restarted means that this was a new one.
	start, time int64
	restarted   bool
}

// Next moves to the next sample. Without marks, deltas differ from the restart of a counter in that one
// begins at the very end of the one before, or that several follow each other.
func (it *deltaGuard) Next() chunkenc.ValueType {
	kind := it.Iterator.Next()
	if kind == chunkenc.ValNone {
		return kind
	}
	start := it.rule.Of(it.AtST(), it.AtT())
	if start == 0 {
		return kind
	}
	restarts := it.start != 0 && start != it.start && start >= it.time
	if deltamark.IsMarked(start) || restarts && (it.restarted || start == it.time) {
		it.err = quorate.Errorf(quorate.Invalid, "series %s has deltas, whose rates need start timestamps: add ?chunks=any to the URL of remote read, "+
			"and run Prometheus with --enable-feature=use-start-timestamps", it.series)
		return chunkenc.ValNone
	}
	it.start, it.time, it.restarted = start, it.AtT(), restarts
	return kind
}

// Err returns the error that has ended the samples.
func (it *deltaGuard) Err() error { return cmp.Or(it.err, it.Iterator.Err()) }

// predecessorSpan is how far before its range a remote read begins, in ms, so that it has the predecessors of most deltas.
// The others are read series by series.
const predecessorSpan = int64(20 * time.Minute / time.Millisecond)

// resolvedChunks opens a querier of chunks whose deltas Prometheus counts once. A copy has only the starts that count here.
func (r reading) resolvedChunks(ctx context.Context, mint, maxt int64) (storage.ChunkQuerier, error) {
	starts := startsOf(ctx)
	resolved := &resolvedQuerier{reading: r, mint: mint, rules: func(labels.Labels) deltamark.Rule { return deltamark.Rule{} }}
	if of, ok := requestOf(ctx); ok && of.header.Get(writepath.DeltasHeader) != "" {
		resolved.rules = starts.ruleOf
	}
	if starts.haveDeltas() {
		resolved.span = predecessorSpan
	}
	var err error
	if resolved.Querier, err = r.querier(ctx, resolved.before(mint), maxt); err != nil {
		return nil, err
	}
	return resolved, nil
}

// resolvedQuerier encodes chunks from samples. Its Querier begins span ms before mint.
type resolvedQuerier struct {
	storage.Querier
	reading    reading
	rules      deltamark.Rules
	mint, span int64
	// past is that of the last call of samplesOf, or nil. So one goroutine at a time may read the series.
	past storage.Querier
}

func (q *resolvedQuerier) before(t int64) int64 { return max(t, math.MinInt64+q.span) - q.span }

// Select returns the series that match. Those without samples in the range have no chunks.
func (q *resolvedQuerier) Select(ctx context.Context, sorted bool, hints *storage.SelectHints, matchers ...*labels.Matcher) storage.ChunkSeriesSet {
	shown := q.mint
	if hints != nil {
		wider := *hints
		if shown = hints.Start; hints.Func != seriesHint {
			wider.Start = q.before(shown)
		}
		hints = &wider
	}
	earlier := func(series labels.Labels, mint, maxt int64) (chunkenc.Iterator, error) {
		return q.samplesOf(ctx, series, mint, maxt)
	}
	return storage.NewSeriesSetToChunkSet(deltamark.ResolvedPart(q.Querier.Select(ctx, sorted, hints, matchers...), q.rules, q.before(shown), shown, earlier))
}

// samplesOf is a deltamark.Earlier. Its iterator is valid until the next call.
func (q *resolvedQuerier) samplesOf(ctx context.Context, series labels.Labels, mint, maxt int64) (chunkenc.Iterator, error) {
	if err := q.closePast(); err != nil {
		return nil, err
	}
	past, err := q.reading.querier(ctx, mint, maxt)
	if err != nil {
		return nil, err
	}
	q.past = past
	var matchers []*labels.Matcher
	series.Range(func(l labels.Label) {
		matchers = append(matchers, &labels.Matcher{Type: labels.MatchEqual, Name: l.Name, Value: l.Value})
	})
	set := past.Select(ctx, false, &storage.SelectHints{Start: mint, End: maxt}, matchers...)
	for set.Next() {
		if s := set.At(); labels.Equal(s.Labels(), series) { // others have more labels
			return s.Iterator(nil), nil
		}
	}
	return nil, set.Err()
}

func (q *resolvedQuerier) closePast() (err error) {
	if q.past != nil {
		err, q.past = q.past.Close(), nil
	}
	return err
}

// Close releases the queriers.
func (q *resolvedQuerier) Close() error { return errors.Join(q.closePast(), q.Querier.Close()) }

// announceDeltas says in the headers of a remote read if its tenant uses start timestamps, and if it has deltas.
func announceDeltas(w http.ResponseWriter, r *http.Request) {
	starts := startsOf(r.Context())
	if starts.areUsed() {
		w.Header().Set(writepath.StartsHeader, "1")
	}
	if starts.haveDeltas() {
		w.Header().Set(writepath.DeltasHeader, "1")
	}
}
