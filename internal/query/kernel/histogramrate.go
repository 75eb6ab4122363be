package kernel

import (
	"cmp"
	"math"
	"time"
	"unsafe"

	"github.com/prometheus/prometheus/model/histogram"
	upstream "github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/quorate/quorate/internal/histograms"
)

// histogramRates evaluates rate or increase over one series of native histograms after the other. A
// window costs its first and last sample and its resets, with Prometheus' operations in their order.
// Prometheus' own function gets the rare windows: with a gauge, several scales or unusual buckets.
type histogramRates struct {
	plan    *Plan
	watch   *watch
	room    Room
	buckets bool // are needed

	table   *histograms.Table
	windows windows
	reaches []reach // of each layout
	before  []tally // of the rows before each, and of all
	resets  []int32 // rows

	line   []float64                  // the current rate, as in a grid
	rate   framedHistogram            // of the line
	views  []histogram.FloatHistogram // of all rows, from the first rare window on
	points []upstream.HPoint
}

// reach is what a layout means for a dense histogram.
type reach struct {
	indexes [2]Span // of each side
	rare    bool
	size    int64 // in samples, as Prometheus counts them
}

// tally counts in some rows.
type tally struct {
	samples, size          int64
	resets, rare, rescaled int32
}

func (h *histogramRates) reachOf(l *histograms.Layout) (r reach) {
	size := new(histogram.FloatHistogram).Size() + valueBytes
	if h.buckets {
		size += valueBytes * (len(l.Spans[0]) + len(l.Spans[1]) + l.Buckets[0] + l.Buckets[1] + len(l.Bounds))
		r.rare = !l.IsValid()
	}
	r.size = int64(size / histogramUnit)
	for which, spans := range l.Spans {
		if !h.buckets || len(spans) == 0 {
			continue
		}
		first, end := int(spans[0].Offset), denseUnit-1
		for _, s := range spans {
			end += int(s.Offset) + int(s.Length)
		}
		if end &^= denseUnit - 1; histogram.IsCustomBucketsSchema(l.Schema) {
			end = min(end, len(l.Bounds)+1)
		}
		r.indexes[which] = Span{first &^ (denseUnit - 1), end}
		r.rare = r.rare || !isAboveZero(l.Scale, first)
	}
	return r
}

// begin begins a series, and may change its table. It returns the steps from its first rate to its last.
func (h *histogramRates) begin(t *histograms.Table, vectors bool) (steps Span, samples Samples) {
	t.KeepFrom(h.plan.Oldest)
	h.table, h.reaches, h.views = t, h.reaches[:0], h.views[:0]
	for i := range t.Layouts {
		if l := &t.Layouts[i]; math.IsNaN(l.ZeroThreshold) { // Prometheus would add such histograms for ever
			l.ZeroThreshold = 0
		}
		h.reaches = append(h.reaches, h.reachOf(&t.Layouts[i]))
	}
	h.count()
	ws, read := &h.windows, int32(0)
	ws.set(h.plan, t.Times, vectors)
	for i, to := range ws.to {
		samples.Counted += h.before[to].size - h.before[ws.from[i]].size
		samples.Read += h.before[to].size - h.before[max(ws.from[i], read)].size
		read = to
	}
	if n := len(ws.stretches); n > 0 {
		steps = Span{ws.first + int(ws.stretches[0].from), ws.first + int(ws.stretches[n-1].to)}
	}
	return steps, samples
}

// count finds the resets and the tallies.
func (h *histogramRates) count() {
	t := h.table
	h.before, h.resets = resized(h.before, len(t.Rows)+1), h.resets[:0]
	var samples, size int64
	var rare, rescaled int32
	for i := range t.Rows {
		row := &t.Rows[i]
		r, n := &h.reaches[row.Layout], 1+int64(row.Skipped)
		if samples, size = samples+n, size+n*r.size; r.rare || row.Hint == histogram.GaugeType {
			rare++
		}
		if i > 0 && row.Layout != t.Rows[i-1].Layout && !t.LayoutOf(i).Scale.Equal(t.LayoutOf(i-1).Scale) {
			rescaled++
		}
		if i > 0 && row.Hint != histogram.NotCounterReset && h.isReset(i) {
			h.resets = append(h.resets, int32(i))
		}
		next := &h.before[i+1]
		next.samples, next.size, next.resets, next.rare, next.rescaled = samples, size, int32(len(h.resets)), rare, rescaled
	}
}

func (h *histogramRates) isReset(row int) bool {
	if h.table.Rows[row].Hint != histogram.CounterReset && h.table.Continues(row) {
		return false
	}
	now, before := h.table.View(row), h.table.View(row-1)
	return now.DetectReset(&before)
}

// rowsOf returns the first and the last row in the window of a step.
func (h *histogramRates) rowsOf(step int) (first, last int) {
	return int(h.windows.from[step-h.windows.first]), int(h.windows.to[step-h.windows.first]) - 1
}

// isUsual reports whether some rows have one scale, and nothing rare.
func (h *histogramRates) isUsual(first, last int) bool {
	ended := &h.before[last+1]
	return ended.rare == h.before[first].rare && ended.rescaled == h.before[first+1].rescaled
}

// resetsIn returns the resets after one row, up to another.
func (h *histogramRates) resetsIn(first, last int) []int32 {
	return h.resets[h.before[first+1].resets:h.before[last+1].resets]
}

// frameOf returns the buckets of a row.
func (h *histogramRates) frameOf(row int) frame {
	l := h.table.LayoutOf(row)
	if !h.buckets {
		return frame{Scale: histograms.Scale{Schema: l.Schema}}
	}
	return frame{l.Scale, h.reaches[h.table.Rows[row].Layout].indexes}
}

// frame returns the buckets of the whole series, and whether a grid can take all its rates.
func (h *histogramRates) frame() (f frame, ok bool) {
	rows := h.table.Rows
	if !h.isUsual(0, len(rows)-1) {
		return f, false
	}
	f, most := h.frameOf(0), 0
	for i := range rows {
		if i == 0 || rows[i].Layout != rows[i-1].Layout {
			f.include(&h.reaches[rows[i].Layout].indexes)
			most = max(most, h.table.LayoutOf(i).Width())
		}
	}
	return f, f.width() <= 2*most+denseGap
}

// addTo adds the rates at some steps to a grid that has the series' frame.
func (h *histogramRates) addTo(g *grid, steps Span) error {
	for step := steps.First; step < steps.End && h.watch.err == nil; step++ {
		if first, last := h.rowsOf(step); first < last {
			h.setLine(&g.frame, step, first, last)
			sums, carries := g.at(step)
			addBuckets(sums, carries, h.line)
		}
	}
	return h.watch.err
}

// at returns the rate at a step, or nil if there is none. It may have empty buckets, and is valid
// until the next call.
func (h *histogramRates) at(step int) (*histogram.FloatHistogram, error) {
	first, last := h.rowsOf(step)
	if last <= first {
		return nil, nil
	}
	t, f := h.table, h.frameOf(last)
	f.include(&h.reaches[t.Rows[first].Layout].indexes)
	for _, row := range h.resetsIn(first, last) {
		f.include(&h.reaches[t.Rows[row-1].Layout].indexes)
	}
	if !h.isUsual(first, last) || f.width() > 2*t.LayoutOf(last).Width()+denseGap {
		return h.byPrometheus(step, first, last)
	}
	h.setLine(&f, step, first, last)
	return h.rate.set(&f, h.line), h.watch.err
}

// totalsAt is at for a plan that needs no buckets. ok is false if there is no rate.
func (h *histogramRates) totalsAt(step int) (count, sum float64, ok bool, err error) {
	first, last := h.rowsOf(step)
	if last <= first {
		return 0, 0, false, nil
	}
	if h.isUsual(first, last) {
		h.setLine(new(frame), step, first, last)
		return h.line[histograms.Count], h.line[histograms.Sum], true, h.watch.err
	}
	rate, err := h.byPrometheus(step, first, last)
	if err != nil {
		return 0, 0, false, err
	}
	return rate.Count, rate.Sum, true, nil
}

// setLine computes the rate of a usual window.
func (h *histogramRates) setLine(f *frame, step, first, last int) {
	t, resets, base := h.table, h.resetsIn(first, last), first
	if len(resets) > 0 && int(resets[0]) == first+1 { // the first sample then counts as empty
		resets, base = resets[1:], -1
	}
	increase := func(which int) float64 {
		v := t.Total(last, which)
		if base >= 0 {
			v -= t.Total(base, which)
		}
		for _, row := range resets {
			v += t.Total(int(row)-1, which)
		}
		return v
	}
	x := extent{t.Times[first] - h.plan.WindowOf(step).After, t.Times[last] - t.Times[first], int32(h.before[last+1].samples - h.before[first+1].samples)}
	count := increase(histograms.Count)
	factor, line := h.plan.factor(x, t.Total(first, histograms.Count), count), resized(h.line, f.width())
	line[histograms.Count], line[histograms.Sum], line[histograms.ZeroCount], line[gridSeries] = count*factor, increase(histograms.Sum)*factor, 0, 1
	if h.line = line; h.buckets {
		line[histograms.ZeroCount] = increase(histograms.ZeroCount) * factor
		h.setBuckets(f, base, last, resets, factor)
	}
	h.watch.ended((1 + len(resets)) * len(line))
}

// setBuckets sets the buckets of the line. base is the row to subtract, or -1.
func (h *histogramRates) setBuckets(f *frame, base, last int, resets []int32, factor float64) {
	t, buckets := h.table, h.line[gridBuckets:]
	clear(buckets)
	if len(resets) == 0 && base >= 0 && t.Rows[base].Layout == t.Rows[last].Layout {
		now, before := t.Numbers(last), t.Numbers(base)
		h.eachSpan(f, last, func(out []float64, at int) {
			now, before, i := now[at:][:len(out)], before[at:][:len(out)], 0
			if len(out) >= 2*lanes && hasVectors() {
				i = vectorIncreases(out, now, before, factor)
			}
			for ; i < len(out); i++ {
				out[i] = (now[i] - before[i]) * factor
			}
		})
		return
	}
	add := func(row int, sign float64) {
		numbers := t.Numbers(row)
		h.eachSpan(f, row, func(out []float64, at int) {
			for i, v := range numbers[at:][:len(out)] {
				out[i] += sign * v
			}
		})
	}
	if add(last, 1); base >= 0 {
		add(base, -1)
	}
	for _, row := range resets {
		add(int(row)-1, 1)
	}
	for i := range buckets {
		buckets[i] *= factor
	}
}

// eachSpan calls visit for each span of a row, with its buckets in the line and its position in the row.
func (h *histogramRates) eachSpan(f *frame, row int, visit func(out []float64, at int)) {
	at, side, l := histograms.Totals, gridBuckets, h.table.LayoutOf(row)
	for which := range l.Spans {
		index := side - f.indexes[which].First
		for _, span := range l.Spans[which] {
			n := int(span.Length)
			if index += int(span.Offset); n > 0 {
				visit(h.line[index:index+n], at)
			}
			index, at = index+n, at+n
		}
		side += f.indexes[which].Count()
	}
}

// byPrometheus is at for any window.
func (h *histogramRates) byPrometheus(step, first, last int) (*histogram.FloatHistogram, error) {
	if h.watch.check(); h.watch.err != nil {
		return nil, h.watch.err
	}
	t, p := h.table, h.plan
	if err := cmp.Or(reserveFor(&h.views, len(t.Rows), h.room), reserveFor(&h.points, int(h.before[last+1].samples-h.before[first].samples), h.room)); err != nil {
		return nil, err
	}
	for row := len(h.views); row < len(t.Rows); row++ {
		h.views = append(h.views, h.view(row))
	}
	h.points = h.points[:0]
	for row := first; row <= last; row++ {
		for range 1 + t.Rows[row].Skipped { // only their number matters
			h.points = append(h.points, upstream.HPoint{T: t.Times[row], H: &h.views[row]})
		}
	}
	name := "rate"
	if p.Function == Increase {
		name = "increase"
	}
	args := parser.Expressions{&parser.MatrixSelector{Range: time.Duration(p.Window) * time.Millisecond, VectorSelector: new(parser.VectorSelector)}}
	result, said := upstream.FunctionCalls[name](nil, upstream.Matrix{{Histograms: h.points}}, args, &upstream.EvalNodeHelper{Ts: p.windowEnd(step)})
	if len(said) > 0 || len(result) == 0 {
		return nil, errHistograms
	}
	return result[0].H, nil
}

// reserveFor gives a list the capacity for n elements, after it has reserved their memory.
func reserveFor[T any](list *[]T, n int, room Room) error {
	if n <= cap(*list) {
		return nil
	}
	n += n / 4
	if err := room.Reserve((n - cap(*list)) * int(unsafe.Sizeof((*list)[0]))); err != nil {
		return err
	}
	*list = append(make([]T, 0, n), *list...)
	return nil
}

// view returns a row as Prometheus' engine would read it.
func (h *histogramRates) view(row int) histogram.FloatHistogram {
	v := h.table.View(row)
	if h.buckets {
		return v
	}
	hint := histograms.HintAfter(v.CounterResetHint)
	if hint != histogram.GaugeType && h.before[row+1].resets > h.before[row].resets {
		hint = histogram.CounterReset
	}
	return histogram.FloatHistogram{CounterResetHint: hint, Schema: v.Schema, Count: v.Count, Sum: v.Sum}
}
