package interchange

import (
	"context"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/tsdb/chunkenc"
	"github.com/prometheus/prometheus/tsdb/chunks"
)

// position is the progress in a block: everything in the slices before slice, and
// within it all series up to the reference series.
type position struct {
	slice  int64
	series uint64
}

// sliceWriter splits the series of one slice into requests.
type sliceWriter struct {
	out     *outbox
	batch   *batch
	tenant  string // empty for the endpoint's
	deltas  bool   // the source has deltas
	samples int    // approximate number per batch
	// position is the position after the last series that is complete in the batch or
	// before.
	position position
	// within reports that the batch continues a series of an earlier one.
	within bool

	// The iterators are reused for each series and chunk.
	chunkIterator  chunks.Iterator
	sampleIterator chunkenc.Iterator
}

// write adds a series' samples in the closed range with the given labels. sent reports
// whether there were any.
func (w *sliceWriter) write(ctx context.Context, lset labels.Labels, series storage.ChunkSeries, mint, maxt int64) (sent bool, err error) {
	w.batch.begin(lset)
	w.chunkIterator = series.Iterator(w.chunkIterator)
	for w.chunkIterator.Next() {
		w.sampleIterator = w.chunkIterator.At().Chunk.Iterator(w.sampleIterator)
		some, err := w.writeSamples(ctx, w.sampleIterator, mint, maxt)
		if sent = sent || some; err != nil {
			return sent, err
		}
	}
	return sent, w.chunkIterator.Err()
}

// writeSamples is write for a part of the batch's current series.
func (w *sliceWriter) writeSamples(ctx context.Context, it chunkenc.Iterator, mint, maxt int64) (sent bool, err error) {
	for kind := it.Next(); kind != chunkenc.ValNone; kind = it.Next() {
		if t := it.AtT(); t < mint || t > maxt {
			continue
		}
		if err := w.batch.add(it, kind); err != nil {
			return sent, err
		}
		sent = true
		// If possible, end a batch at the end of a series: a batch that continues a
		// series has to wait.
		if w.batch.full(2 * w.samples) {
			if err := w.flush(ctx); err != nil {
				return sent, err
			}
			w.within = true
		}
	}
	return sent, it.Err()
}

// endSeries records that the series with a reference is complete.
func (w *sliceWriter) endSeries(ctx context.Context, reference uint64) error {
	w.position.series = reference
	if w.batch.full(w.samples) {
		return w.flush(ctx)
	}
	return nil
}

// flush passes the batch to the outbox, even if it only has a position.
func (w *sliceWriter) flush(ctx context.Context) error {
	b := w.batch
	r := request{counts: b.counts, tenant: w.tenant, extras: b.extras, starts: b.starts, deltas: w.deltas, position: w.position, continues: w.within}
	r.body, w.within = b.encode(), false
	return w.out.post(ctx, r)
}
