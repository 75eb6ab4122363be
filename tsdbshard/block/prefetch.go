package block

import (
	"slices"

	"github.com/quorate/quorate/internal/base/durable"
)

// Reads collects the pages that a query will read of a tenant's series, so that storage that is
// far away can fetch them together. Each step needs the pages of the one before: AddLeaves,
// AddIndex, AddSeries. It is for one goroutine.
type Reads struct {
	series *SeriesReader
	ranges []durable.Range
	// last has, for each kind, rows that are in the page that was added last, end exclusive.
	last [pageKinds]struct{ from, to uint64 }
}

// Reads returns an empty collection.
func (t *CanonicalTenant) Reads() (*Reads, error) {
	series, err := t.SeriesReader(nil, true)
	return &Reads{series: series}, err
}

// Take returns the ranges of the file that were added since the last call.
func (r *Reads) Take() []durable.Range {
	ranges := r.ranges
	r.ranges = nil
	return ranges
}

func (r *Reads) number(ref uint32) uint64 {
	return uint64(r.series.index.t.entry.firstSeries + ref - 1)
}

func (r *Reads) add(e *pageEntry) {
	if page := (durable.Range{Offset: e.offset, Length: int64(e.length)}); len(r.ranges) == 0 || r.ranges[len(r.ranges)-1] != page {
		r.ranges = append(r.ranges, page)
	}
}

// AddLeaves adds the leaves that list the pages of some series.
func (r *Reads) AddLeaves(refs []uint32) {
	for _, kind := range []pageKind{pageSeries, pageDaySummaries, pageSamples} {
		if leaves := r.series.index.t.f.dir.sections[kind].leaves; leaves != nil {
			for _, ref := range refs {
				r.add(&leaves[firstWith(leaves, r.number(ref))])
			}
		}
	}
}

// addRow adds the pages of a kind that have the row of a number.
func (r *Reads) addRow(kind pageKind, number uint64) error {
	f, last := r.series.index.t.f, &r.last[kind]
	if last.from <= number && number < last.to || f.count(kind) == 0 {
		return nil
	}
	i, err := f.find(kind, number)
	for ; err == nil && i < f.count(kind); i++ {
		var e *pageEntry
		if e, err = f.entry(kind, i); err != nil {
			break
		}
		if e.first > number {
			last.from, last.to = number, e.first
			return nil
		}
		r.add(e)
	}
	last.from, last.to = number, 1<<64-1
	return err
}

// AddIndex adds the rows of some series in the index, and perhaps their summaries.
func (r *Reads) AddIndex(refs []uint32, summaries bool) error {
	kinds := []pageKind{pageSeries, pageDaySummaries}
	if !summaries {
		kinds = kinds[:1]
	}
	for _, kind := range kinds {
		for _, ref := range refs {
			if err := r.addRow(kind, r.number(ref)); err != nil {
				return err
			}
		}
	}
	return nil
}

// AddSeries adds the labels of some series. For those of them in sampled, it also adds their
// samples, and perhaps the summaries of their chunks.
func (r *Reads) AddSeries(refs, sampled []uint32, summaries bool) (err error) {
	var rows [pageKinds][]uint64
	var pairs []uint32
	t := r.series.index.t
	for _, ref := range refs {
		if t.f.count(pageValues) == 1 { // the search for the series has read it
			break
		}
		if pairs, err = r.series.AppendPairs(pairs, ref); err != nil {
			return err
		}
	}
	for _, pair := range pairs {
		rows[pageValues] = append(rows[pageValues], uint64(t.entry.firstPair+pair))
	}
	for _, ref := range sampled {
		if err := r.series.read(ref); err != nil {
			return err
		}
		shapes, err := r.series.readShapes()
		if err != nil {
			return err
		}
		if n := len(shapes); n > 0 { // the others are usually between them
			rows[pageShapes], rows[pageSamples] = append(rows[pageShapes], shapes[0], shapes[n/2], shapes[n-1]), append(rows[pageSamples], r.number(ref))
		}
	}
	if summaries {
		rows[pageChunkSummaries] = rows[pageSamples]
	}
	for kind, numbers := range rows {
		slices.Sort(numbers)
		for _, number := range numbers {
			if err := r.addRow(pageKind(kind), number); err != nil {
				return err
			}
		}
	}
	return nil
}
