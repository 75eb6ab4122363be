package promql

import (
	"context"
	"math"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/storage"

	"github.com/quorate/quorate/internal/deltamark"
)

// Prometheus does not know the marks of deltas, neither as the engine of a fallback nor as the reader of a copy.

// withRealStarts returns the series of a selector for Prometheus' engine.
func withRealStarts(set storage.SeriesSet, hints *storage.SelectHints) storage.SeriesSet {
	if hints == nil || hints.Range == 0 { // start_timestamp shows what was sent
		return deltamark.Unmarked(set)
	}
	return deltamark.Resolved(set)
}

// predecessorSpan is how far before its range a remote read looks for the predecessor of a delta, in ms. A longer
// delta that crosses the beginning of the range gets a later start.
const predecessorSpan = int64(20 * time.Minute / time.Millisecond)

// resolvedChunks opens a querier of chunks whose deltas Prometheus counts once.
func (r reading) resolvedChunks(ctx context.Context, mint, maxt int64, hasDeltas bool) (storage.ChunkQuerier, error) {
	resolved := resolvedQuerier{mint: mint}
	if hasDeltas {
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
	mint, span int64
}

func (q resolvedQuerier) before(t int64) int64 { return max(t, math.MinInt64+q.span) - q.span }

// Select returns the series that match. Those without samples in the range have no chunks.
func (q resolvedQuerier) Select(ctx context.Context, sorted bool, hints *storage.SelectHints, matchers ...*labels.Matcher) storage.ChunkSeriesSet {
	shown := q.mint
	if hints != nil {
		wider := *hints
		if shown = hints.Start; hints.Func != seriesHint {
			wider.Start = q.before(shown)
		}
		hints = &wider
	}
	return storage.NewSeriesSetToChunkSet(deltamark.ResolvedPart(q.Querier.Select(ctx, sorted, hints, matchers...), q.before(shown), shown))
}
