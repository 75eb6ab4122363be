package promql

import (
	"context"
	"fmt"
	"net/http"

	"github.com/klauspost/compress/s2"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/prompb"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/storage/remote"
	"github.com/prometheus/prometheus/tsdb/chunkenc"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/transfer/writeproto"
)

// readSamples serves a remote read of the sampled response type: all series of all
// queries in one message. Upstream's handler first creates an object for each sample,
// which takes five times as long.
func (a *API) readSamples(w http.ResponseWriter, r *http.Request, request *prompb.ReadRequest) {
	answer, ok := a.answers.Get().(*sampledAnswer)
	if !ok {
		answer = new(sampledAnswer)
	}
	defer a.answers.Put(answer)
	answer.results, answer.samples, answer.limit = answer.results[:0], 0, a.config.Read.Samples
	for _, query := range request.Queries {
		if err := a.readQuery(r.Context(), query, answer); err != nil {
			code := http.StatusInternalServerError // replaced by the status of the storage's error
			if kind, named := kindOf(err); named {
				code = statusOf(kind)
			}
			http.Error(w, err.Error(), code)
			return
		}
	}
	w.Header().Set("Content-Type", "application/x-protobuf")
	w.Header().Set("Content-Encoding", "snappy")
	answer.compressed = s2.EncodeSnappy(answer.compressed[:cap(answer.compressed)], answer.results)
	_, _ = w.Write(answer.compressed) // fails only if the client has disconnected
}

func (a *API) readQuery(ctx context.Context, query *prompb.Query, answer *sampledAnswer) error {
	matchers, err := remote.FromLabelMatchers(query.Matchers)
	if err != nil {
		return quorate.Errorf(quorate.Invalid, "%w", err)
	}
	querier := a.source.querier(query.StartTimestampMs, query.EndTimestampMs)
	defer func() { _ = querier.Close() }()
	set := querier.Select(ctx, false, hintsOf(query.Hints), matchers...)
	err = answer.add(set)
	noteWarnings(ctx, set.Warnings())
	return err
}

func hintsOf(h *prompb.ReadHints) *storage.SelectHints {
	if h == nil {
		return nil
	}
	return &storage.SelectHints{Start: h.StartMs, End: h.EndMs, Step: h.StepMs, Func: h.Func, Grouping: h.Grouping, Range: h.RangeMs, By: h.By}
}

// tagResult is the tag of a QueryResult in a prometheus.ReadResponse. Its series are encoded as
// in remote write 1.0.
const tagResult = 1<<3 | 2

// sampledAnswer encodes a prometheus.ReadResponse. It is reused, because allocating the
// memory for a response costs more than writing it.
type sampledAnswer struct {
	results, compressed []byte
	samples             int // number of samples
	limit               int // maximum number of samples

	result, series []byte // of the current query and series
}

// add appends the result of a query.
func (a *sampledAnswer) add(set storage.SeriesSet) error {
	a.result = a.result[:0]
	var samples chunkenc.Iterator
	for set.Next() {
		series := set.At()
		samples = series.Iterator(samples)
		a.series = a.series[:0]
		series.Labels().Range(func(l labels.Label) { a.series = writeproto.AppendLabel(a.series, l.Name, l.Value) })
		if err := a.addSamples(samples); err != nil {
			return err
		}
		a.result = writeproto.AppendField(a.result, writeproto.TagSeries, a.series)
	}
	a.results = writeproto.AppendField(a.results, tagResult, a.result)
	return set.Err()
}

func (a *sampledAnswer) addSamples(samples chunkenc.Iterator) error {
	for kind := samples.Next(); kind != chunkenc.ValNone; kind = samples.Next() {
		if a.samples++; a.samples > a.limit {
			return quorate.Errorf(quorate.Invalid, "exceeded sample limit (%d): ask for the streamed response type, for fewer series or for less time", a.limit)
		}
		switch kind {
		case chunkenc.ValFloat:
			at, value := samples.At()
			if value == 0 {
				value = 0 // Prometheus answers 0 for a float of -0 here
			}
			a.series = writeproto.AppendSample(a.series, at, value)
		case chunkenc.ValHistogram:
			a.series = writeproto.AppendHistogram(a.series, prompb.FromIntHistogram(samples.AtHistogram(nil)))
		case chunkenc.ValFloatHistogram:
			a.series = writeproto.AppendHistogram(a.series, prompb.FromFloatHistogram(samples.AtFloatHistogram(nil)))
		default:
			return fmt.Errorf("remote read of a sample of unknown kind %v", kind)
		}
	}
	return samples.Err()
}
