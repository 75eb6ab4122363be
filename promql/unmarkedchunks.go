package promql

import (
	"context"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/tsdb/chunkenc"
	"github.com/prometheus/prometheus/tsdb/chunks"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/model/deltamark"
	"github.com/quorate/quorate/internal/tenant/limits"
)

// unmarkedChunks opens the stored chunks of a tenant that does not use start timestamps. Writes give it no marks. It may
// still have some if this node's limits are behind, or if older metadata were restored. The read then fails, because its
// answer has not said that the tenant has deltas.
func (r reading) unmarkedChunks(ctx context.Context, mint, maxt int64) (storage.ChunkQuerier, error) {
	q, err := r.storedChunks(ctx, mint, maxt)
	if err != nil {
		return nil, err
	}
	return unmarkedQuerier{q}, nil
}

type unmarkedQuerier struct{ storage.ChunkQuerier }

// Select returns the series that match.
func (q unmarkedQuerier) Select(ctx context.Context, sorted bool, hints *storage.SelectHints, matchers ...*labels.Matcher) storage.ChunkSeriesSet {
	return unmarkedSet{q.ChunkQuerier.Select(ctx, sorted, hints, matchers...)}
}

type unmarkedSet struct{ storage.ChunkSeriesSet }

// At returns the current series.
func (s unmarkedSet) At() storage.ChunkSeries { return unmarkedSeries{s.ChunkSeriesSet.At()} }

type unmarkedSeries struct{ storage.ChunkSeries }

// Iterator reuses an iterator that it returned before.
func (s unmarkedSeries) Iterator(it chunks.Iterator) chunks.Iterator {
	own, ok := it.(*unmarkedIterator)
	if !ok {
		own = &unmarkedIterator{Iterator: it}
	}
	own.Iterator, own.err = s.ChunkSeries.Iterator(own.Iterator), nil
	return own
}

type unmarkedIterator struct {
	chunks.Iterator
	samples chunkenc.Iterator
	err     error
}

// Next moves to the next chunk, unless that has a mark or a pin.
func (it *unmarkedIterator) Next() bool {
	if it.err != nil || !it.Iterator.Next() {
		return false
	}
	c := it.At().Chunk
	if e := c.Encoding(); e == chunkenc.EncXOR || e == chunkenc.EncHistogram || e == chunkenc.EncFloatHistogram {
		return true // these have no start timestamps
	}
	for it.samples = c.Iterator(it.samples); it.samples.Next() != chunkenc.ValNone; {
		if deltamark.IsTagged(it.samples.AtST()) {
			it.err = quorate.Errorf(quorate.Unavailable, "the tenant has deltas, but this node does not know of its limit %s; set that, or retry if it is new", limits.UseStartTimestamps)
			return false
		}
	}
	return true
}

// Err returns the error that has ended the chunks.
func (it *unmarkedIterator) Err() error {
	if it.err != nil {
		return it.err
	}
	return it.Iterator.Err()
}
