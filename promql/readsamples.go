package promql

import (
	"cmp"
	"context"
	"encoding/binary"
	"io"
	"math"
	"net/http"
	"slices"

	"github.com/klauspost/compress/s2"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/prompb"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/tsdb/chunkenc"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/query/querytext"
	"github.com/quorate/quorate/internal/query/rawscan"
	"github.com/quorate/quorate/internal/transfer/writeproto"
)

// readSamples serves a remote read of the sampled response type: all series of all
// queries in one message. Upstream's handler first creates an object for each sample,
// which takes five times as long.
func (a *API) readSamples(w http.ResponseWriter, r *http.Request, request querytext.ReadRequest) {
	answer, ok := a.answers.Get().(*sampledAnswer)
	if !ok {
		answer = new(sampledAnswer)
	}
	defer a.answers.Put(answer)
	answer.reset(a.config.Read.Samples)
	for i, query := range request.Queries {
		if err := a.readQuery(r.Context(), query, request.Selectors[i], answer); err != nil {
			refuseRead(w, err)
			return
		}
	}
	w.Header().Set("Content-Type", "application/x-protobuf")
	w.Header().Set("Content-Encoding", "snappy")
	answer.send(w)
}

func (a *API) readQuery(ctx context.Context, query *prompb.Query, matchers []*labels.Matcher, answer *sampledAnswer) error {
	querier := a.source.querier(query.StartTimestampMs, query.EndTimestampMs)
	defer func() { _ = querier.Close() }()
	set := querier.Select(ctx, false, hintsOf(query), matchers...)
	err := answer.add(ctx, set)
	noteWarnings(ctx, set.Warnings())
	return err
}

// tagResult is the tag of a QueryResult in a prometheus.ReadResponse. Its series are encoded as
// in remote write 1.0.
const tagResult = 1<<3 | 2

// sampledAnswer encodes a prometheus.ReadResponse as one block of Snappy. Such a block is its length
// and a list of elements, so the elements of several blocks can be joined. The answer is compressed
// piece by piece, and is never whole in memory without compression. It is reused, because allocating
// the memory for a response costs more than writing it.
type sampledAnswer struct {
	samples, limit int

	series     []byte   // the current one
	pending    []byte   // not yet compressed
	size       int      // of all that was compressed
	compressed []byte   // the elements, with the head of each result behind its series
	parts      [][]byte // of compressed, in the order of the response
	block      []byte   // scratch space
}

// reset begins an answer with a maximum number of samples.
func (a *sampledAnswer) reset(limit int) {
	*a = sampledAnswer{limit: limit, series: a.series, pending: a.pending[:0], compressed: a.compressed[:0], block: a.block}
}

// add appends the result of a query.
func (a *sampledAnswer) add(ctx context.Context, set storage.SeriesSet) error {
	reader, sizeBefore, from := rawscan.NewReader(a), a.size, len(a.compressed)
	for set.Next() {
		series := set.At()
		a.series = appendLabels(a.series[:0], series.Labels())
		if err := cmp.Or(reader.Read(series), ctx.Err()); err != nil {
			return err
		}
		if a.pending = writeproto.AppendField(a.pending, writeproto.TagSeries, a.series); len(a.pending) >= snappyPiece*3/4 {
			a.compress()
		}
	}
	a.compress()
	to := len(a.compressed)
	a.pending = binary.AppendUvarint(append(a.pending, tagResult), uint64(a.size-sizeBefore))
	a.compress()
	if a.parts = append(a.parts, a.compressed[to:], a.compressed[from:to]); uint64(a.size) > math.MaxUint32 {
		return quorate.Errorf(quorate.Invalid, "the answer has %d bytes, and Snappy allows 4 GiB: ask for the streamed response type, for fewer series or for less time", a.size)
	}
	return set.Err()
}

// snappyPiece is the largest input for which s2 has a small table.
const snappyPiece = 64 << 10

func (a *sampledAnswer) compress() {
	for piece := range slices.Chunk(a.pending, snappyPiece) {
		if a.block = s2.EncodeSnappy(a.block[:cap(a.block)], piece); len(a.block) > cap(a.compressed)-len(a.compressed) {
			a.compressed = slices.Grow(a.compressed, len(a.compressed)) // append would add only a quarter
		}
		a.compressed = append(a.compressed, a.block[protowire.SizeVarint(uint64(len(piece))):]...)
	}
	a.size, a.pending = a.size+len(a.pending), a.pending[:0]
}

// send writes the block. That fails only if the client has disconnected.
func (a *sampledAnswer) send(w io.Writer) {
	_, _ = w.Write(binary.AppendUvarint(nil, uint64(a.size)))
	for _, part := range a.parts {
		_, _ = w.Write(part)
	}
}

// AddFloats implements rawscan.Sink.
func (a *sampledAnswer) AddFloats(f rawscan.Floats) error {
	series := a.series
	for i, value := range f.Values {
		if value == 0 {
			value = 0 // Prometheus answers 0 for a float of -0 here
		}
		series = writeproto.AppendSample(series, f.Times[i], value)
	}
	a.series = series
	return a.count(len(f.Values))
}

// AddHistogram implements rawscan.Sink.
func (a *sampledAnswer) AddHistogram(it chunkenc.Iterator, kind chunkenc.ValueType) error {
	if kind == chunkenc.ValHistogram {
		a.series = writeproto.AppendHistogram(a.series, prompb.FromIntHistogram(it.AtHistogram(nil)))
	} else {
		a.series = writeproto.AppendHistogram(a.series, prompb.FromFloatHistogram(it.AtFloatHistogram(nil)))
	}
	return a.count(1)
}

func (a *sampledAnswer) count(samples int) error {
	if a.samples += samples; a.samples > a.limit {
		return quorate.Errorf(quorate.Invalid, "exceeded sample limit (%d): ask for the streamed response type, for fewer series or for less time", a.limit)
	}
	return nil
}
