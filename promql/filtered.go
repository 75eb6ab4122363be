package promql

import (
	"context"
	"net/http"
	"slices"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/util/annotations"

	"github.com/quorate/quorate/internal/query/kernel"
	"github.com/quorate/quorate/internal/query/listing"
	"github.com/quorate/quorate/internal/query/plan"
	"github.com/quorate/quorate/internal/query/seriesfilter"
	"github.com/quorate/quorate/internal/query/workers"
)

// A request's filter becomes part of each selector before the storage sees it. So other nodes and
// the result cache need not know about filters.

// filterOf returns the filter of the context's request.
func filterOf(ctx context.Context) seriesfilter.Filter {
	if r, ok := requestOf(ctx); ok {
		return r.filter
	}
	return nil
}

// withBareMatch lets match stand for match[], as in VictoriaMetrics. It is for endpoints that would
// otherwise answer for all series.
func withBareMatch(next http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if parameters := parametersIn(r.Context()); parameters.Get("match") != "" {
			parameters["match[]"] = selectorsOf(parameters)
			r.Form = parameters
		}
		next(w, r)
	}
}

// querier opens the samples that pass the filter.
func (r reading) querier(ctx context.Context, mint, maxt int64) (storage.Querier, error) {
	q, err := r.source.Querier(ctx, r.tenant.ID, mint, maxt)
	if err != nil || len(r.filter) == 0 {
		return q, err
	}
	return &filteredQuerier{filtered[storage.SeriesSet]{q, r.filter, func(sets []storage.SeriesSet, limit int) storage.SeriesSet {
		return storage.NewMergeSeriesSet(sets, limit, firstCopy)
	}}}, nil
}

// storedChunks opens the chunks that pass the filter, in any encoding.
func (r reading) storedChunks(ctx context.Context, mint, maxt int64) (storage.ChunkQuerier, error) {
	q, err := r.source.ChunkQuerier(ctx, r.tenant.ID, mint, maxt)
	if err != nil || len(r.filter) == 0 {
		return q, err
	}
	return &filtered[storage.ChunkSeriesSet]{q, r.filter, func(sets []storage.ChunkSeriesSet, limit int) storage.ChunkSeriesSet {
		return storage.NewMergeChunkSeriesSet(sets, limit, firstCopy)
	}}, nil
}

// firstCopy merges a series that several alternatives have selected from the same views.
func firstCopy[S any](copies ...S) S { return copies[0] }

// filtered is a querier of the samples or chunks of those series that pass a filter.
type filtered[Set any] struct {
	inner  querierOf[Set]
	filter seriesfilter.Filter
	merge  func(sets []Set, limit int) Set
}

// Select returns the series that match.
func (q *filtered[Set]) Select(ctx context.Context, sorted bool, hints *storage.SelectHints, matchers ...*labels.Matcher) Set {
	var sets []Set
	for _, narrowed := range q.filter.Narrow(matchers) {
		sets = append(sets, q.inner.Select(ctx, sorted || len(q.filter) > 1, hints, narrowed...))
	}
	if hints == nil {
		return q.merge(sets, 0)
	}
	return q.merge(sets, hints.Limit)
}

// LabelNames returns the label names of the series that match.
func (q *filtered[Set]) LabelNames(ctx context.Context, hints *storage.LabelHints, matchers ...*labels.Matcher) ([]string, annotations.Annotations, error) {
	return q.union(hints, matchers, func(narrowed []*labels.Matcher) ([]string, annotations.Annotations, error) {
		return q.inner.LabelNames(ctx, hints, narrowed...)
	})
}

// LabelValues returns the values of a label over the series that match.
func (q *filtered[Set]) LabelValues(ctx context.Context, name string, hints *storage.LabelHints, matchers ...*labels.Matcher) ([]string, annotations.Annotations, error) {
	return q.union(hints, matchers, func(narrowed []*labels.Matcher) ([]string, annotations.Annotations, error) {
		return q.inner.LabelValues(ctx, name, hints, narrowed...)
	})
}

// union joins the lists of the filter's alternatives.
func (q *filtered[Set]) union(hints *storage.LabelHints, matchers []*labels.Matcher,
	read func([]*labels.Matcher) ([]string, annotations.Annotations, error),
) (all []string, warnings annotations.Annotations, _ error) {
	for _, narrowed := range q.filter.Narrow(matchers) {
		list, more, err := read(narrowed)
		if warnings.Merge(more); err != nil {
			return nil, warnings, err
		}
		all = joinLabels(all, list, hints)
	}
	return all, warnings, nil
}

// Close closes the inner querier.
func (q *filtered[Set]) Close() error { return q.inner.Close() }

// filteredQuerier keeps the fast paths of a querier of samples.
type filteredQuerier struct{ filtered[storage.SeriesSet] }

// List implements lister.
func (q *filteredQuerier) List(ctx context.Context, hints *storage.SelectHints, selectors [][]*labels.Matcher, send func(*listing.Page) error) (annotations.Annotations, error) {
	return listerOf(q.inner).List(ctx, hints, q.filter.Narrow(selectors...), send)
}

// filteredSource evaluates kernels over the series that pass a filter.
type filteredSource struct {
	*filteredQuerier
	whole plan.Source
}

// Workers returns the cores of queries.
func (s filteredSource) Workers() *workers.Pool { return s.whole.Workers() }

// Evaluate narrows a kernel. That has one selector, so alternatives are left to the engine.
func (s filteredSource) Evaluate(ctx context.Context, whole *kernel.Plan, room kernel.Room) (*kernel.Answer, error) {
	if len(s.filter) > 1 {
		return nil, plan.ErrSeveralFilters
	}
	narrowed := *whole
	narrowed.Matchers = slices.Concat(whole.Matchers, s.filter[0])
	return s.whole.Evaluate(ctx, &narrowed, room)
}
