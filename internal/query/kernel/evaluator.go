package kernel

import (
	"context"
	"math"
	"slices"
	"sort"

	"github.com/prometheus/prometheus/model/histogram"
)

// Columns are the samples of one series in ascending order of time.
type Columns struct {
	Times  []int64
	Values []float64
	// Histograms replaces Values if the samples are native histograms; otherwise it is
	// nil. The histograms stay valid when the columns change.
	Histograms []*histogram.FloatHistogram
	// Unmarked reports that Values are known to have no stale marker.
	Unmarked bool
	// Run changes whenever Times change. The series of one scrape usually share their
	// times, and everything computed from them.
	Run int
}

// UpTo returns the number of samples up to a time.
func (c *Columns) UpTo(t int64) int { return upTo(c.Times, t) }

func upTo(times []int64, t int64) int {
	return sort.Search(len(times), func(i int) bool { return times[i] > t })
}

// Samples is the number of samples that an evaluation read, as Prometheus counts them.
type Samples struct {
	// Counted counts a sample once for each window that contains it, Read only once.
	Counted, Read int64
	// Windows is the number of windows with enough samples.
	Windows int64
}

// Add adds the samples of another evaluation.
func (s *Samples) Add(other Samples) {
	s.Counted += other.Counted
	s.Read += other.Read
	s.Windows += other.Windows
}

// Evaluator evaluates one series after the other. It is for one goroutine.
type Evaluator struct {
	plan *Plan

	run     int // of windows
	windows windows

	// The samples of a series without its stale markers, which functions ignore.
	times      []int64
	values     []float64
	ownWindows windows

	resets []int32 // positions of samples that are smaller than the previous one

	filled []bool // see Result.Filled

	histograms *histograms // nil until there are some
	selector   selector
	row        []float64
	// cancelled returns an error when nobody needs the rows any more.
	cancelled func() error
}

// NewEvaluator returns an evaluator of a plan. Its rows are undefined once the context has ended.
func NewEvaluator(ctx context.Context, plan *Plan) *Evaluator {
	return &Evaluator{plan: plan, run: -1, filled: make([]bool, plan.Steps()), cancelled: ctx.Err}
}

// Row returns the values of a series from the first step that has one to the last, and the
// number of samples read. The row is valid until the next call.
func (e *Evaluator) Row(c *Columns) (first int, row []float64, samples Samples) {
	times, values, windows := c.Times, c.Values, &e.windows
	switch {
	case !e.plan.Function.selects() && e.look(values, c.Unmarked):
		values = e.withoutMarkers(c)
		times, windows = e.times, &e.ownWindows
		e.set(windows, e.times)
	case e.run != c.Run:
		e.run = c.Run
		e.set(windows, c.Times)
	}
	e.row = resized(e.row, len(windows.steps))
	row, samples = e.row, windows.samples
	switch e.plan.Function {
	case Newest:
		samples = newest(row, values, windows.steps)
	case Timestamp:
		samples = newest(row, values, windows.steps)
		for i, v := range row {
			if !IsMissing(v) {
				row[i] = float64(times[windows.steps[i].last]) / 1000
			}
		}
	case Rate, Increase, Delta:
		e.rates(row, values, windows.steps)
	case InstantRate, InstantDelta:
		e.plan.Function.instant(row, values, windows.steps)
	default:
		e.overTime(windows.first, row, times, values, windows.steps)
	}
	first, row = e.finish(windows.first, row)
	return first, row, samples
}

// rowOf is Row for the states of a series. ends are those of the plan's windows.
func (e *Evaluator) rowOf(t *Timeline, ends []int64) (first int, row []float64, samples Samples) {
	e.row = e.row[:0]
	t.slide(e.plan, ends, math.MaxInt64, &samples, func(step int, v float64) {
		if len(e.row) == 0 {
			first = step
		}
		for first+len(e.row) < step {
			e.row = append(e.row, Missing())
		}
		e.row, e.filled[step] = append(e.row, v), true
	})
	first, row = e.finish(first, e.row)
	return first, row, samples
}

// set sets windows over the times of floats.
func (e *Evaluator) set(ws *windows, times []int64) {
	ws.set(e.plan, times)
	for i := range ws.steps {
		if ws.steps[i].last >= 0 {
			e.filled[ws.first+i] = true
		}
	}
}

// single returns the row of a plan with one step, at which the function has a value.
func (e *Evaluator) single(v float64) []float64 {
	e.row = append(e.row[:0], v)
	_, row := e.finish(0, e.row)
	return row
}

// finish applies the operations to a row, and cuts off the steps without a value at its ends.
func (e *Evaluator) finish(first int, row []float64) (int, []float64) {
	for _, o := range e.plan.Operations {
		o.apply(row)
	}
	from, to := 0, len(row)
	for from < to && IsMissing(row[from]) {
		from++
	}
	for from < to && IsMissing(row[to-1]) {
		to--
	}
	return first + from, row[from:to]
}

// look records the counter resets and reports whether there are stale markers.
func (e *Evaluator) look(values []float64, unmarked bool) (stale bool) {
	e.resets = e.resets[:0]
	if e.plan.Function.listsResets() {
		if rises(values) {
			return false
		}
		for i := 1; i < len(values); i++ {
			if values[i] < values[i-1] {
				e.resets = append(e.resets, int32(i))
			}
		}
	}
	return !unmarked && slices.ContainsFunc(values, IsMissing)
}

// rises reports whether no value is NaN or below the one before.
func rises(values []float64) bool {
	before := math.Inf(-1)
	for _, v := range values {
		if !(v >= before) {
			return false
		}
		before = v
	}
	return true
}

func (e *Evaluator) withoutMarkers(c *Columns) []float64 {
	e.times, e.values = e.times[:0], e.values[:0]
	for i, v := range c.Values {
		if !IsMissing(v) {
			e.times, e.values = append(e.times, c.Times[i]), append(e.values, v)
		}
	}
	e.look(e.values, true)
	return e.values
}

// newest writes the newest value of each window. A stale marker is a missing value.
func newest(row, values []float64, windows []window) (samples Samples) {
	missing := 0
	for i := range windows {
		v := Missing()
		if last := windows[i].last; last >= 0 {
			v = values[last]
		}
		if IsMissing(v) {
			missing++
		}
		row[i] = v
	}
	n := int64(len(windows) - missing)
	return Samples{n, n, n}
}
