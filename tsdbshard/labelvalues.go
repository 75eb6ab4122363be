package tsdbshard

import (
	"context"
	"slices"
)

// smallest keeps the smallest of the distinct strings that it is given, in memory for twice
// their number.
type smallest struct {
	limit  int
	values []string
	// cut means that values[:limit] are sorted, and that larger strings were dropped.
	cut bool
}

func (s *smallest) add(value string) {
	if s.cut && value > s.values[s.limit-1] {
		return
	}
	if s.values = append(s.values, value); len(s.values)/2 >= s.limit {
		s.values, s.cut = s.sorted(), true
	}
}

func (s *smallest) sorted() []string {
	slices.Sort(s.values)
	return s.values[:min(s.limit, len(s.values))]
}

// firstValues returns the limit smallest values of a label over all series.
func (r *indexReader) firstValues(ctx context.Context, name string, limit int) ([]string, error) {
	list := r.values(name)
	first := smallest{limit: limit, values: make([]string, 0, min(list.count()/2, limit)*2+1)}
	for c := list.runs(); c.next(); {
		for id := c.start; id < c.end; id++ {
			if id%checkContextEvery == 0 && ctx.Err() != nil {
				return nil, ctx.Err()
			}
			first.add(r.tv.view.value(id))
		}
	}
	return first.sorted(), nil
}
