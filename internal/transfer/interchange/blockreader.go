package interchange

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/tsdb"
	"github.com/prometheus/prometheus/tsdb/index"
	"github.com/prometheus/prometheus/tsdb/tombstones"
)

// blockReader is an open block. Its files are mapped into memory read-only.
type blockReader struct {
	block      *tsdb.Block
	index      tsdb.IndexReader
	chunks     tsdb.ChunkReader
	tombstones tombstones.Reader
	deltas     bool
}

func openBlock(dir string, deltas bool) (_ *blockReader, err error) {
	defer func() {
		if err != nil {
			err = fmt.Errorf("open block %s: %w", dir, err)
		}
	}()
	r := &blockReader{deltas: deltas}
	if r.block, err = tsdb.OpenBlock(slog.New(slog.DiscardHandler), dir, nil, nil); err != nil {
		return nil, err
	}
	if r.index, err = r.block.Index(); err == nil {
		if r.chunks, err = r.block.Chunks(); err == nil {
			if r.tombstones, err = r.block.Tombstones(); err == nil {
				return r, nil
			}
		}
	}
	return nil, errors.Join(err, r.Close())
}

func (r *blockReader) hasDeltas() bool { return r.deltas }

// Close releases the block.
func (r *blockReader) Close() error {
	var errs []error
	if r.tombstones != nil {
		errs = append(errs, r.tombstones.Close())
	}
	if r.chunks != nil {
		errs = append(errs, r.chunks.Close())
	}
	if r.index != nil {
		errs = append(errs, r.index.Close())
	}
	return errors.Join(append(errs, r.block.Close())...)
}

// postings returns the series that match at least one of the selectors, or all if there
// are none. They are in the order of labels, which is also that of their references.
func (r *blockReader) postings(ctx context.Context, selectors [][]*labels.Matcher) (index.Postings, error) {
	if len(selectors) == 0 {
		name, value := index.AllPostingsKey()
		return r.index.Postings(ctx, name, value)
	}
	all := make([]index.Postings, len(selectors))
	for i, matchers := range selectors {
		var err error
		if all[i], err = tsdb.PostingsForMatchers(ctx, r.index, matchers...); err != nil {
			return nil, err
		}
	}
	return index.Merge(ctx, all...), nil
}

// count returns the number of series that match the selectors.
func (r *blockReader) count(ctx context.Context, selectors [][]*labels.Matcher) (n uint64, err error) {
	p, err := r.postings(ctx, selectors)
	if err != nil {
		return 0, err
	}
	for p.Next() {
		n++
	}
	return n, p.Err()
}

// each passes the series in the order of labels. A position is a series' reference.
func (r *blockReader) each(ctx context.Context, selectors [][]*labels.Matcher, after uint64, mint, maxt int64, do func(storage.ChunkSeries, uint64) error) error {
	p, err := r.postings(ctx, selectors)
	if err != nil {
		return err
	}
	from := &postingsFrom{Postings: p, after: storage.SeriesRef(after)}
	set := tsdb.NewBlockChunkSeriesSet(r.block.Meta().ULID, r.index, r.chunks, r.tombstones, from, mint, maxt, true)
	for set.Next() {
		if err := do(set.At(), uint64(from.At())); err != nil {
			return err
		}
	}
	return set.Err()
}

// attempt calls read once, because a file that fails once fails again.
func (*blockReader) attempt(ctx context.Context, read func(context.Context) error) error {
	return read(ctx)
}

// postingsFrom skips references up to and including after.
type postingsFrom struct {
	index.Postings
	after   storage.SeriesRef
	started bool
}

// Next implements index.Postings.
func (p *postingsFrom) Next() bool {
	if p.started || p.after == 0 {
		return p.Postings.Next()
	}
	p.started = true
	return p.Seek(p.after + 1)
}
