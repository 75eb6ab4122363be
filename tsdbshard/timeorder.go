package tsdbshard

import (
	"math"
	"slices"

	"github.com/quorate/quorate/tsdbshard/chunk"
)

// timeOrder sorts the samples of overlapping parts by time, and keeps the first of each timestamp.
// It is a k-way merge of the ascending runs among their times. The result is a list of ranges to copy,
// so samples outside the overlap cost little. The series of one scrape were overtaken alike, and
// share that list. The zero value is ready to use.
type timeOrder struct {
	unsorted []int64    // the times of the last series, in log order
	sorted   []int64    // the same, ascending and distinct
	ranges   []rowRange // of unsorted, which make up sorted

	// Scratch space.
	runs   runHeap
	values []float64
	starts []int64
}

// rowRange is a range of a column, end exclusive.
type rowRange struct{ from, to int }

// set finds the order of a series' times, which are in log order.
func (o *timeOrder) set(times []int64) {
	if slices.Equal(o.unsorted, times) {
		return
	}
	o.unsorted, o.ranges = append(o.unsorted[:0], times...), o.ranges[:0]
	o.runs.reset(times)
	var last int64
	for len(o.runs) > 0 {
		r := o.runs.take(times)
		if len(o.ranges) > 0 && times[r.from] == last {
			r.from++
		}
		if r.from < r.to {
			o.ranges = append(o.ranges, r)
			last = times[r.to-1]
		}
	}
	o.sorted = appendRanges(o.sorted[:0], times, o.ranges)
}

// appendRanges appends some ranges of a column.
func appendRanges[T any](dst, column []T, ranges []rowRange) []T {
	for _, r := range ranges {
		if r.to == r.from+1 { // usual within an overlap, and faster than a call of copy
			dst = append(dst, column[r.from])
		} else {
			dst = append(dst, column[r.from:r.to]...)
		}
	}
	return dst
}

// addFloats adds the floats of parts, which are in log order, to columns, and sorts these.
func (o *timeOrder) addFloats(to *chunk.Columns, parts []part) error {
	for i := range parts {
		if err := parts[i].addTo(to); err != nil {
			return err
		}
	}
	if !overlapping(parts) {
		return nil
	}
	o.set(to.Times)
	if len(to.Starts) > 0 {
		to.Starts = append(to.Starts, make([]int64, len(to.Times)-len(to.Starts))...)
		to.Starts, o.starts = appendRanges(o.starts[:0], to.Starts, o.ranges), to.Starts
	}
	to.Values, o.values = appendRanges(o.values[:0], to.Values, o.ranges), to.Values
	to.Times = append(to.Times[:0], o.sorted...)
	return nil
}

// runHeap is a binary min-heap of what is left of the ascending runs of some times.
type runHeap []timeRun

type timeRun struct {
	first int64 // the time of the row from
	rowRange
}

// before orders runs by their first time, and then by the log.
func (r *timeRun) before(other *timeRun) bool {
	if r.first != other.first {
		return r.first < other.first
	}
	return r.from < other.from
}

// reset fills the heap with the runs of some times.
func (h *runHeap) reset(times []int64) {
	*h = (*h)[:0]
	for from := 0; from < len(times); {
		to := from + 1
		for to < len(times) && times[to] > times[to-1] {
			to++
		}
		*h = append(*h, timeRun{times[from], rowRange{from, to}})
		from = to
	}
	for i := len(*h)/2 - 1; i >= 0; i-- {
		h.down(i)
	}
}

// take removes the first row, and those of its run that are older than all rows of other runs.
func (h *runHeap) take(times []int64) rowRange {
	runs := *h
	next := int64(math.MaxInt64)
	for _, child := range runs[1:min(3, len(runs))] {
		next = min(next, child.first)
	}
	top := &runs[0]
	taken := rowRange{top.from, top.to}
	if times[top.to-1] >= next {
		taken.to = top.from + 1
		for taken.to < top.to && times[taken.to] < next {
			taken.to++
		}
	}
	if taken.to < top.to {
		top.from, top.first = taken.to, times[taken.to]
	} else {
		*top = runs[len(runs)-1]
		*h = runs[:len(runs)-1]
	}
	h.down(0)
	return taken
}

// down moves a run down to its place. container/heap would call a method of an interface for each step.
func (h *runHeap) down(i int) {
	runs := *h
	for child := 2*i + 1; child < len(runs); child = 2*i + 1 {
		if child+1 < len(runs) && runs[child+1].before(&runs[child]) {
			child++
		}
		if !runs[child].before(&runs[i]) {
			return
		}
		runs[i], runs[child] = runs[child], runs[i]
		i = child
	}
}
