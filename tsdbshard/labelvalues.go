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

// valuesOfRuns returns the labels of a name for the first series, with repeats, and the remaining
// series. The series of a target are mostly a run in the list of its instance, so one stands for all.
// It stops if the runs are short, or after most of them.
func (r *indexReader) valuesOfRuns(refs []uint32, name string, most int) (found, rest []uint32) {
	const tries, shortRun = 4, 8
	v, done := r.tv.view, 0
	for done < len(refs) && len(found) < min(tries+done/shortRun, most) {
		it, _ := v.ids(refs[done])
		id, has := it.next()
		for has && v.name(id) != name {
			id, has = it.next()
		}
		if !has {
			break
		}
		var list idList
		r.locked(func(t *table, _ *tenant) { list = t.labels.snapshot(&t.labels.row(id).series, v.next) })
		run := list.runs()
		run.seek(refs[done])
		n, _ := slices.BinarySearch(refs[done:], run.end)
		found, done = append(found, id), done+n
	}
	return found, refs[done:]
}
