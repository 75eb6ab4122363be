package kernel

import (
	"time"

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
	buckets bool // are needed

	table   *histograms.Table
	windows windows
	reaches []reach // of each layout
	before  []tally // of the rows before each, and of all
	resets  []int32 // rows

	rate   histogram.FloatHistogram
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

// at returns the rate at a step, or nil if there is none. It may have empty buckets, and is valid
// until the next call.
func (h *histogramRates) at(step int) (*histogram.FloatHistogram, error) {
	t, r := h.table, &h.rate
	first, last := int(h.windows.from[step-h.windows.first]), int(h.windows.to[step-h.windows.first])-1
	if last <= first {
		return nil, nil
	}
	begun, ended := &h.before[first+1], &h.before[last+1]
	resets, base := h.resets[begun.resets:ended.resets], first
	if len(resets) > 0 && int(resets[0]) == first+1 { // the first sample then counts as empty
		resets, base = resets[1:], -1
	}
	if ended.rare > h.before[first].rare || ended.rescaled > begun.rescaled || h.buckets && !h.shape(first, last, resets) {
		return h.byPrometheus(step, first, last)
	}
	var totals [histograms.Totals]float64
	for i := range totals {
		if totals[i] = t.Total(last, i); base >= 0 {
			totals[i] -= t.Total(base, i)
		}
		for _, row := range resets {
			totals[i] += t.Total(int(row)-1, i)
		}
	}
	x := extent{t.Times[first] - h.plan.WindowOf(step).After, t.Times[last] - t.Times[first], int32(ended.samples - begun.samples)}
	factor, l := h.plan.factor(x, t.Total(first, histograms.Count), totals[histograms.Count]), t.LayoutOf(last)
	r.CounterResetHint, r.Schema, r.Count, r.Sum = histogram.GaugeType, l.Schema, totals[histograms.Count]*factor, totals[histograms.Sum]*factor
	if h.buckets {
		r.ZeroThreshold, r.CustomValues, r.ZeroCount = l.ZeroThreshold, l.Bounds, totals[histograms.ZeroCount]*factor
		h.setBuckets(base, last, resets, factor)
	}
	h.watch.ended((1 + len(resets)) * l.Width())
	return r, h.watch.err
}

// shape gives the rate the empty buckets that a window needs. It returns false if these lie too far apart.
func (h *histogramRates) shape(first, last int, resets []int32) bool {
	for which := range 2 {
		var all Span
		include := func(row int) {
			if own := h.reaches[h.table.Rows[row].Layout].indexes[which]; own.Count() > 0 {
				all = all.around(own)
			}
		}
		include(first)
		include(last)
		for _, row := range resets {
			include(int(row) - 1)
		}
		if all.Count() > 2*h.table.LayoutOf(last).Buckets[which]+denseGap {
			return false
		}
		s := sideOf(&h.rate, which)
		if *s.spans, *s.buckets = (*s.spans)[:0], (*s.buckets)[:0]; all.Count() > 0 {
			*s.spans = append(*s.spans, histogram.Span{Offset: int32(all.First), Length: uint32(all.Count())})
			*s.buckets = zeros(*s.buckets, all.Count())
		}
	}
	return true
}

// setBuckets sets the buckets of the rate. base is the row to subtract, or -1.
func (h *histogramRates) setBuckets(base, last int, resets []int32, factor float64) {
	t := h.table
	if len(resets) == 0 && base >= 0 && t.Rows[base].Layout == t.Rows[last].Layout {
		now, before := t.Numbers(last), t.Numbers(base)
		h.eachSpan(last, func(out []float64, at int) {
			now, before := now[at:][:len(out)], before[at:][:len(out)]
			for i := range out {
				out[i] = (now[i] - before[i]) * factor
			}
		})
		return
	}
	add := func(row int, sign float64) {
		numbers := t.Numbers(row)
		h.eachSpan(row, func(out []float64, at int) {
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
	for _, buckets := range [...][]float64{h.rate.PositiveBuckets, h.rate.NegativeBuckets} {
		for i := range buckets {
			buckets[i] *= factor
		}
	}
}

// eachSpan calls visit for each span of a row, with its buckets in the rate and its position in the row.
func (h *histogramRates) eachSpan(row int, visit func(out []float64, at int)) {
	at, l := histograms.Totals, h.table.LayoutOf(row)
	for which := range l.Spans {
		s := sideOf(&h.rate, which)
		index := -s.indexes().First
		for _, span := range l.Spans[which] {
			n := int(span.Length)
			if index += int(span.Offset); n > 0 {
				visit((*s.buckets)[index:index+n], at)
			}
			index, at = index+n, at+n
		}
	}
}

// byPrometheus is at for any window.
func (h *histogramRates) byPrometheus(step, first, last int) (*histogram.FloatHistogram, error) {
	if h.watch.check(); h.watch.err != nil {
		return nil, h.watch.err
	}
	t, p := h.table, h.plan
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
