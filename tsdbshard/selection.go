package tsdbshard

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/tsdb"
	"github.com/prometheus/prometheus/tsdb/index"

	"github.com/quorate/quorate/tsdbshard/block"
)

// A broad matcher, such as image!="", reads all values of its label, and the lists of most of them.
// If the other matchers leave few series, it is faster to look at the labels of these.
const (
	// postingsPerSeries is how many entries of lists take as long as the labels of one series.
	postingsPerSeries = 200
	// smallIndex is the number of series below which no matcher takes long.
	smallIndex = 8192
)

// labelReader returns some of the labels of a series, by its ref in the index.
type labelReader func(ref uint32) (labels.Labels, error)

func isBroad(m *labels.Matcher) bool {
	if m.Type == labels.MatchEqual || m.Type == labels.MatchNotEqual {
		return m.Value == "" && m.Name != "" // without a name it selects all series
	}
	return m.Value != ".*" && len(m.SetMatches()) == 0
}

// selectSeries is tsdb.PostingsForMatchers for an index with a number of series, whose labels can be read.
func selectSeries(ctx context.Context, from tsdb.IndexReader, series uint64, matchers []*labels.Matcher, open func(names []string) (labelReader, error)) (index.Postings, error) {
	if series < smallIndex || !slices.ContainsFunc(matchers, isBroad) {
		return tsdb.PostingsForMatchers(ctx, from, slices.Clone(matchers)...)
	}
	var narrow, broad []*labels.Matcher
	var names []string
	for _, m := range matchers {
		if isBroad(m) {
			broad, names = append(broad, m), append(names, m.Name)
		} else {
			narrow = append(narrow, m)
		}
	}
	if len(narrow) == 0 {
		return tsdb.PostingsForMatchers(ctx, from, slices.Clone(matchers)...)
	}
	many := int(series / postingsPerSeries)
	candidates, err := tsdb.PostingsForMatchers(ctx, from, narrow...)
	if err != nil {
		return nil, err
	}
	refs, err := firstRefs(candidates, many)
	switch {
	case err != nil:
		return nil, err
	case len(refs) == many:
		return tsdb.PostingsForMatchers(ctx, from, slices.Clone(matchers)...)
	}
	read, err := open(names)
	if err != nil {
		return nil, err
	}
	kept := refs[:0]
	for _, ref := range refs {
		ls, err := read(ref)
		if err = cmp.Or(err, ctx.Err()); err != nil {
			return nil, err
		}
		if !slices.ContainsFunc(broad, func(m *labels.Matcher) bool { return !m.Matches(ls.Get(m.Name)) }) {
			kept = append(kept, ref-1) // see refList
		}
	}
	return newRefList(kept), nil
}

// selectSealed is selectSeries for a tenant of a sealed file.
func selectSealed(ctx context.Context, t *block.CanonicalTenant, from tsdb.IndexReader, matchers []*labels.Matcher) (index.Postings, error) {
	return selectSeries(ctx, from, t.NumSeries(), matchers, func(names []string) (labelReader, error) {
		series, err := t.SeriesReader(names, false)
		return series.Labels, err
	})
}

// refsOf returns the matching series by their refs in the index.
func refsOf(ctx context.Context, from tsdb.IndexReader, matchers []*labels.Matcher) ([]uint32, error) {
	return allRefs(tsdb.PostingsForMatchers(ctx, from, slices.Clone(matchers)...))
}

// allRefs reads the result of a selection.
func allRefs(selected index.Postings, err error) ([]uint32, error) {
	if err != nil {
		return nil, fmt.Errorf("select series: %w", err)
	}
	return firstRefs(selected, math.MaxInt)
}

// firstRefs reads a selection up to a number of series.
func firstRefs(selected index.Postings, most int) ([]uint32, error) {
	refs := make([]uint32, 0, 128)
	for len(refs) < most && selected.Next() {
		refs = append(refs, uint32(selected.At()))
	}
	return refs, selected.Err()
}

// matching is selectSeries for a tenant of a view.
func (r *indexReader) matching(ctx context.Context, matchers []*labels.Matcher) (index.Postings, error) {
	return selectSeries(ctx, r, r.tv.info.series, matchers, func(names []string) (labelReader, error) {
		g := r.grouping(names, false)
		return func(position uint32) (labels.Labels, error) { return g.Labels(position - 1) }, nil
	})
}

// refsOf returns the series that match.
func (r *indexReader) refsOf(ctx context.Context, matchers []*labels.Matcher) ([]uint32, error) {
	selected, err := r.matching(ctx, matchers)
	if err != nil {
		return nil, fmt.Errorf("select series: %w", err)
	}
	return r.expand(selected, nil)
}
