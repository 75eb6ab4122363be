package promql

import (
	"context"
	"net/http"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/tsdb/chunkenc"
	"github.com/prometheus/prometheus/tsdb/chunks"

	"github.com/quorate/quorate"
)

// chunksParameter selects the kind of chunks in a streamed remote read.
const chunksParameter = "chunks"

// seriesHint is the function in the hints of a Select that needs only labels. The storage may
// then return series without samples.
const seriesHint = "series"

// chunkForm is a value of chunksParameter.
type chunkForm uint8

const (
	// plainChunks have encodings that Thanos and every Prometheus since 2.40 can
	// decode, without start timestamps.
	plainChunks chunkForm = iota
	// anyChunks have start timestamps and encodings that Prometheus can decode since
	// 3.14.
	anyChunks
	// noChunks returns only labels: each series has one empty chunk.
	noChunks
)

// chunkFormOf returns the kind of chunks that a request asks for. The error is of kind
// Invalid.
func chunkFormOf(r *http.Request) (chunkForm, error) {
	switch text := r.URL.Query().Get(chunksParameter); text {
	case "", "plain":
		return plainChunks, nil
	case "any":
		return anyChunks, nil
	case "none":
		return noChunks, nil
	default:
		return 0, quorate.Errorf(quorate.Invalid, "parameter %s is %q: want plain, any or none", chunksParameter, text)
	}
}

// chunkQuerier opens a querier with the requested kind of chunks.
func (r reading) chunkQuerier(ctx context.Context, mint, maxt int64) (storage.ChunkQuerier, error) {
	if r.chunks == anyChunks {
		if startsOf(ctx).areUsed() {
			return r.resolvedChunks(ctx, mint, maxt)
		}
		return r.unmarkedChunks(ctx, mint, maxt)
	}
	q, err := r.querier(ctx, mint, maxt)
	if err != nil {
		return nil, err
	}
	if r.chunks == noChunks {
		return labelsQuerier{q, mint, maxt}, nil
	}
	return plainQuerier{q}, nil
}

// labelsQuerier returns series without their samples.
type labelsQuerier struct {
	storage.Querier
	mint, maxt int64
}

// Select returns the matching series in the order of labels.
func (q labelsQuerier) Select(ctx context.Context, _ bool, _ *storage.SelectHints, matchers ...*labels.Matcher) storage.ChunkSeriesSet {
	hints := &storage.SelectHints{Start: q.mint, End: q.maxt, Func: seriesHint}
	return withoutSamples{storage.NewSeriesSetToChunkSet(q.Querier.Select(ctx, true, hints, matchers...))}
}

// withoutSamples gives each series one empty chunk, because a stream leaves out series
// without chunks.
type withoutSamples struct{ storage.ChunkSeriesSet }

// At returns the current series.
func (s withoutSamples) At() storage.ChunkSeries {
	return &storage.ChunkSeriesEntry{Lset: s.ChunkSeriesSet.At().Labels(), ChunkIteratorFn: func(chunks.Iterator) chunks.Iterator {
		return storage.NewListChunkSeriesIterator(chunks.Meta{Chunk: chunkenc.NewXORChunk()})
	}}
}

// plainQuerier returns chunks in plain encodings. It encodes them from samples, because
// stored chunks would have to be decoded first.
type plainQuerier struct{ storage.Querier }

// Select returns the series that match.
func (q plainQuerier) Select(ctx context.Context, sorted bool, hints *storage.SelectHints, matchers ...*labels.Matcher) storage.ChunkSeriesSet {
	return storage.NewSeriesSetToChunkSet(wrapSamples(q.Querier.Select(ctx, sorted, hints, matchers...), withoutStarts))
}

// samplesWrapper changes the samples of a series.
type samplesWrapper func(series labels.Labels, samples chunkenc.Iterator) chunkenc.Iterator

func wrapSamples(set storage.SeriesSet, wrap samplesWrapper) storage.SeriesSet {
	return wrappedSet{set, wrap}
}

type wrappedSet struct {
	storage.SeriesSet
	wrap samplesWrapper
}

// At returns the current series.
func (s wrappedSet) At() storage.Series { return wrappedSeries{s.SeriesSet.At(), s.wrap} }

type wrappedSeries struct {
	storage.Series
	wrap samplesWrapper
}

// Iterator returns the samples of the series.
func (s wrappedSeries) Iterator(it chunkenc.Iterator) chunkenc.Iterator {
	return s.wrap(s.Labels(), s.Series.Iterator(it))
}

// withoutStarts removes start timestamps, which plain encodings cannot store.
func withoutStarts(_ labels.Labels, samples chunkenc.Iterator) chunkenc.Iterator {
	return samplesWithoutStarts{samples}
}

type samplesWithoutStarts struct{ chunkenc.Iterator }

// AtST returns 0: there is no start timestamp.
func (samplesWithoutStarts) AtST() int64 { return 0 }
