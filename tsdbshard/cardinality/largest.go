package cardinality

import (
	"cmp"
	"slices"

	"github.com/prometheus/prometheus/tsdb/index"
)

// Largest keeps the largest of the entries that are added to it. A label may have a
// million values, of which a query wants ten.
type Largest struct {
	limit   int
	entries []index.Stat
	last    index.Stat // the smallest of the limit largest entries so far; zero while there are fewer
}

// newLargest returns a Largest that keeps limit entries.
func newLargest(limit int) *Largest { return &Largest{limit: limit} }

// Add adds an entry for a label name, or for a label name and value.
func (l *Largest) Add(name, value string, count uint64) {
	if l.limit <= 0 || count < l.last.Count {
		return
	}
	if value != "" {
		name += "=" + value
	}
	e := index.Stat{Name: name, Count: count}
	if l.last.Count > 0 && compare(e, l.last) > 0 {
		return
	}
	l.entries = append(l.entries, e)
	// Sorting from time to time is cheaper than maintaining a heap.
	if len(l.entries) >= 2*l.limit+64 {
		l.cut()
	}
}

func (l *Largest) cut() {
	slices.SortFunc(l.entries, compare)
	if len(l.entries) >= l.limit && l.limit > 0 {
		l.entries = l.entries[:l.limit]
		l.last = l.entries[l.limit-1]
	}
}

// Sorted returns the entries, the largest first.
func (l *Largest) Sorted() []index.Stat {
	l.cut()
	return slices.Clip(l.entries)
}

// compare orders entries, the largest first.
func compare(a, b index.Stat) int {
	return cmp.Or(cmp.Compare(b.Count, a.Count), cmp.Compare(a.Name, b.Name))
}

// Sums are the entries of several shards' lists, added up by name.
type Sums map[string]uint64

// Add adds the entries of a list.
func (s Sums) Add(list []index.Stat) {
	for _, e := range list {
		s[e.Name] += e.Count
	}
}

// Largest returns the limit largest entries, the largest first.
func (s Sums) Largest(limit int) []index.Stat {
	largest := newLargest(limit)
	for name, count := range s {
		largest.Add(name, "", count)
	}
	return largest.Sorted()
}
