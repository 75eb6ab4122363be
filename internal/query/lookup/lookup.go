// Package lookup finds out which samples of given series are stored. The write path uses it where
// a sample may be the copy of another one.
package lookup

import (
	"context"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/tsdb/chunkenc"

	"github.com/quorate/quorate/internal/wire"
)

// maxMatchedValues limits the values of a label in a lookup, since matchers are slow to compile.
const maxMatchedValues = 200

// Series has the positions of series in a request, by their canonical labels.
type Series map[string][]int

// Add notes a position of a series.
func (s Series) Add(canonical []byte, position int) {
	s[string(canonical)] = append(s[string(canonical)], position)
}

// Positions returns where the request has a series.
func (s Series) Positions(series labels.Labels) []int { return s[string(canonicalOf(series))] }

func canonicalOf(series labels.Labels) []byte {
	canonical := make([]byte, 0, 512)
	series.Range(func(l labels.Label) { canonical = wire.AppendLabel(canonical, l.Name, l.Value) })
	return canonical
}

// Matchers selects all the series, and few others: by the labels that all of them have.
func (s Series) Matchers() ([]*labels.Matcher, error) {
	series, values := make(map[string]int), make(map[string]map[string]bool)
	for canonical := range s {
		for it := wire.IterLabels([]byte(canonical)); it.Next(); {
			name := string(it.Name())
			if series[name]++; values[name] == nil {
				values[name] = make(map[string]bool)
			}
			if of := values[name]; !of[string(it.Value())] && (len(of) <= maxMatchedValues || name == labels.MetricName) {
				of[string(it.Value())] = true
			}
		}
	}
	var matchers []*labels.Matcher
	for name, of := range values {
		if series[name] < len(s) || len(of) > maxMatchedValues && name != labels.MetricName {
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

// Times calls found for each position whose series is stored, with the ascending times of its
// samples from mint to maxt. The times are valid during the call.
func (s Series) Times(ctx context.Context, q storage.Querier, mint, maxt int64, found func(position int, times []int64)) error {
	matchers, err := s.Matchers()
	if err != nil {
		return err
	}
	var it chunkenc.Iterator
	var times []int64
	set := q.Select(ctx, false, &storage.SelectHints{Start: mint, End: maxt}, matchers...)
	for set.Next() {
		positions := s.Positions(set.At().Labels())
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
			found(i, times)
		}
	}
	return set.Err()
}
