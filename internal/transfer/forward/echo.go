package forward

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"math"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/tsdb/chunkenc"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/wire"
)

// Store reads and writes the rows of tenants. router.Router implements it.
type Store interface {
	Append(ctx context.Context, tenant quorate.TenantID, in *wire.WriteRequest) (wire.WriteResult, error)
	Querier(ctx context.Context, tenant quorate.TenantID, mint, maxt int64) (storage.Querier, error)
	ExemplarQuerier(ctx context.Context, tenant quorate.TenantID) (storage.ExemplarQuerier, error)
}

// EchoFilter lets clusters that forward to each other come to rest. It is a remote.Appender.
//
// A set takes a sample that it already has like any late sample, so forwarders would send it in
// a circle for ever. The filter looks up the rows that a forwarder sends to a tenant that has a
// forwarder itself, and appends only the new ones. It keeps no state, so it works for circles of
// any length, for any amount of history and after restarts. The write handler drops repeated metadata.
type EchoFilter struct {
	Store Store
	// Forwards reports whether a tenant has a forwarder.
	Forwards func(quorate.TenantID) bool
	Logger   *slog.Logger
}

const (
	// lookupTimeout leaves a write the time to be stored after a lookup that hangs.
	lookupTimeout = 10 * time.Second
	// maxMatchedValues limits the values of a label in a lookup, since matchers are slow to compile.
	maxMatchedValues = 200
)

// Append appends the rows that are no echo. Echoes count as stored duplicates.
func (f EchoFilter) Append(ctx context.Context, tenant quorate.TenantID, in *wire.WriteRequest) (wire.WriteResult, error) {
	if !in.Forwarded || !f.Forwards(tenant) {
		return f.Store.Append(ctx, tenant, in)
	}
	e := newEchoes(in)
	if err := e.find(ctx, f.Store, tenant); err != nil {
		// An echo that is stored changes nothing, and the next cluster stops it.
		f.Logger.Debug("forwarded samples cannot be looked up", "tenant_id", tenant, "err", err)
	}
	out := e.rest()
	result, err := f.Store.Append(ctx, tenant, out)
	floats, histograms := len(in.Timestamps)-len(out.Timestamps), len(in.Histograms)-len(out.Histograms)
	result.Add(wire.WriteResult{Floats: floats, Histograms: histograms, Exemplars: len(in.Exemplars) - len(out.Exemplars), Duplicates: floats + histograms})
	return result, err
}

// echoes finds the rows of a request that are already stored.
type echoes struct {
	in *wire.WriteRequest
	// series has the positions in the request of each series, by its canonical labels.
	series map[string][]int
	// floats, histograms and exemplars are true for each row that is stored.
	floats, histograms, exemplars []bool
}

func newEchoes(in *wire.WriteRequest) *echoes {
	e := &echoes{
		in: in, series: make(map[string][]int, len(in.Series)),
		floats: make([]bool, len(in.Timestamps)), histograms: make([]bool, len(in.Histograms)), exemplars: make([]bool, len(in.Exemplars)),
	}
	var canonical []byte
	for i := range in.Series {
		var err error
		if canonical, err = in.Labels.CanonicalLabels(canonical[:0], i); err == nil { // Append reports the others
			e.series[string(canonical)] = append(e.series[string(canonical)], i)
		}
	}
	return e
}

// rowsOf returns where the rows of a series of the request begin and end.
func (e *echoes) rowsOf(i int) (from, to wire.RequestSeries) {
	if i > 0 {
		from = e.in.Series[i-1]
	}
	return from, e.in.Series[i]
}

// positionsOf returns where the request has a series.
func (e *echoes) positionsOf(series labels.Labels) []int {
	canonical := make([]byte, 0, 512)
	series.Range(func(l labels.Label) { canonical = wire.AppendLabel(canonical, l.Name, l.Value) })
	return e.series[string(canonical)]
}

// find marks the rows that are stored. The marks are right even after an error.
func (e *echoes) find(ctx context.Context, store Store, tenant quorate.TenantID) error {
	if len(e.series) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	matchers, err := e.matchers()
	if err != nil {
		return err
	}
	return errors.Join(e.findSamples(ctx, store, tenant, matchers), e.findExemplars(ctx, store, tenant, matchers))
}

// matchers selects all series of the request, and few others: by the labels that all of them have.
func (e *echoes) matchers() ([]*labels.Matcher, error) {
	series, values := make(map[string]int), make(map[string]map[string]bool)
	for canonical := range e.series {
		for rest := canonical; rest != ""; {
			var name, value string
			name, rest = cut(rest)
			value, rest = cut(rest)
			if series[name]++; values[name] == nil {
				values[name] = make(map[string]bool)
			}
			if len(values[name]) <= maxMatchedValues || name == labels.MetricName {
				values[name][value] = true
			}
		}
	}
	var matchers []*labels.Matcher
	for name, of := range values {
		if series[name] < len(e.series) || len(of) > maxMatchedValues && name != labels.MetricName {
			continue
		}
		quoted := slices.Sorted(maps.Keys(of))
		for i := range quoted {
			quoted[i] = regexp.QuoteMeta(quoted[i])
		}
		m, err := labels.NewMatcher(labels.MatchRegexp, name, strings.Join(quoted, "|"))
		if err != nil {
			return nil, err
		}
		matchers = append(matchers, m)
	}
	return matchers, nil
}

// findSamples marks the samples whose series has one at their time. The value does not matter,
// since the first sample of a time stays.
func (e *echoes) findSamples(ctx context.Context, store Store, tenant quorate.TenantID, matchers []*labels.Matcher) error {
	times := slices.Clone(e.in.Timestamps)
	for _, h := range e.in.Histograms {
		times = append(times, h.Timestamp)
	}
	if len(times) == 0 {
		return nil
	}
	hints := &storage.SelectHints{Start: slices.Min(times), End: slices.Max(times)}
	q, err := store.Querier(ctx, tenant, hints.Start, hints.End)
	if err != nil {
		return err
	}
	defer q.Close() //nolint:errcheck // all data has been read
	var it chunkenc.Iterator
	set := q.Select(ctx, false, hints, matchers...)
	for set.Next() {
		positions := e.positionsOf(set.At().Labels())
		if len(positions) == 0 {
			continue
		}
		times = times[:0]
		for it = set.At().Iterator(it); it.Next() != chunkenc.ValNone; {
			times = append(times, it.AtT())
		}
		if err := it.Err(); err != nil {
			return err
		}
		for _, i := range positions {
			from, to := e.rowsOf(i)
			for row := from.FloatEnd; row < to.FloatEnd; row++ {
				_, e.floats[row] = slices.BinarySearch(times, e.in.Timestamps[row])
			}
			for row := from.HistogramEnd; row < to.HistogramEnd; row++ {
				_, e.histograms[row] = slices.BinarySearch(times, e.in.Histograms[row].Timestamp)
			}
		}
	}
	return set.Err()
}

// findExemplars marks the exemplars that are not newer than the newest of their series. A set
// keeps only the last few, so an echo may be gone already.
func (e *echoes) findExemplars(ctx context.Context, store Store, tenant quorate.TenantID, matchers []*labels.Matcher) error {
	if len(e.in.Exemplars) == 0 {
		return nil
	}
	q, err := store.ExemplarQuerier(ctx, tenant)
	if err != nil {
		return err
	}
	oldest := int64(math.MaxInt64)
	for _, x := range e.in.Exemplars {
		oldest = min(oldest, x.Timestamp)
	}
	found, err := q.Select(oldest, math.MaxInt64, matchers)
	for _, series := range found {
		newest := int64(math.MinInt64)
		for _, x := range series.Exemplars {
			newest = max(newest, x.Ts)
		}
		for _, i := range e.positionsOf(series.SeriesLabels) {
			from, to := e.rowsOf(i)
			for row := from.ExemplarEnd; row < to.ExemplarEnd; row++ {
				e.exemplars[row] = e.in.Exemplars[row].Timestamp <= newest
			}
		}
	}
	return err
}

// rest returns the request without the marked rows. Its series keep their positions, by which the
// handler finds their labels.
func (e *echoes) rest() *wire.WriteRequest {
	in, out := e.in, *e.in
	out.Series, out.Timestamps, out.Values, out.StartTimestamps, out.Histograms, out.Exemplars = nil, nil, nil, nil, nil, nil
	for i := range in.Series {
		from, to := e.rowsOf(i)
		out.Timestamps = appendUnmarked(out.Timestamps, in.Timestamps, e.floats, from.FloatEnd, to.FloatEnd)
		out.Values = appendUnmarked(out.Values, in.Values, e.floats, from.FloatEnd, to.FloatEnd)
		if len(in.StartTimestamps) > 0 {
			out.StartTimestamps = appendUnmarked(out.StartTimestamps, in.StartTimestamps, e.floats, from.FloatEnd, to.FloatEnd)
		}
		out.Histograms = appendUnmarked(out.Histograms, in.Histograms, e.histograms, from.HistogramEnd, to.HistogramEnd)
		out.Exemplars = appendUnmarked(out.Exemplars, in.Exemplars, e.exemplars, from.ExemplarEnd, to.ExemplarEnd)
		to.FloatEnd, to.HistogramEnd, to.ExemplarEnd = uint32(len(out.Timestamps)), uint32(len(out.Histograms)), uint32(len(out.Exemplars))
		out.Series = append(out.Series, to)
	}
	return &out
}

func appendUnmarked[T any](list, column []T, marked []bool, from, to uint32) []T {
	for row := from; row < to; row++ {
		if !marked[row] {
			list = append(list, column[row])
		}
	}
	return list
}
