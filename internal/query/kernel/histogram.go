package kernel

import (
	"fmt"
	"slices"
)

// Kernels evaluate rate and increase of native histograms, and either sum the results or go on with
// one number of each. If Prometheus would return an annotation, the evaluation is left to its engine.

var errHistograms = fmt.Errorf("native histograms: %w", NativeHistograms)

// IsRate reports whether the function is rate or increase.
func (p *Plan) IsRate() bool { return p.Function.listsResets() }

// TakesHistograms reports whether kernels can evaluate the plan for series of native histograms.
func (p *Plan) TakesHistograms() bool {
	if !p.IsRate() || len(p.Slices) > 0 || p.StartTimestamps {
		return false
	}
	keeps := len(p.Operations) == 0 || len(p.Operations) == 1 && p.Operations[0].Operator == DropBuckets
	return p.extracts() || keeps && (p.Aggregation == Sum || p.Aggregation == None)
}

// NeedsBuckets reports whether the plan needs more of native histograms than their totals and resets.
func (p *Plan) NeedsBuckets() bool {
	return len(p.Operations) == 0 || p.Operations[0].Operator < DropBuckets
}

// extracts reports whether the plan makes floats of native histograms.
func (p *Plan) extracts() bool {
	return len(p.Operations) > 0 && p.Operations[0].Operator > DropBuckets
}

// Cuts reports whether a window may see some, but not all, of a closed range of time.
func (p *Plan) Cuts(mint, maxt int64) bool {
	first, n := p.life(mint, maxt)
	return mint < p.Oldest || n > 0 && (p.WindowOf(first).UpTo < maxt || p.WindowOf(first+n-1).After >= mint)
}

// Confiner is a Scanner that leaves out histograms or buckets that its plan does not need.
type Confiner interface {
	// Confine says that the caller will drop the samples outside a slice.
	Confine(to Slice)
}

// evaluateHistograms is evaluate for native histograms. Unless the plan makes floats of them, their
// rates are computed later, when their group is known.
func (r *reader) evaluateHistograms(c *Columns) (samples Samples, err error) {
	e := r.evaluator
	if !e.plan.TakesHistograms() {
		return samples, errHistograms
	}
	if e.histograms == nil {
		e.histograms = &histogramRates{plan: e.plan, watch: &e.watch, room: r.room, buckets: e.plan.NeedsBuckets()}
	}
	h := e.histograms
	steps, samples := h.begin(c.Histograms, e.vectors)
	e.row = padded(e.row[:0], steps.Count())
	if r.first, r.row = steps.First, e.row; !e.plan.extracts() {
		r.histograms = h
		return samples, nil
	}
	for i := range e.row {
		switch count, sum, ok, err := h.totalsAt(steps.First + i); {
		case err != nil:
			return samples, err
		case !ok:
		case e.plan.Operations[0].Operator == CountOfHistogram:
			e.row[i] = count
		case e.plan.Operations[0].Operator == SumOfHistogram:
			e.row[i] = sum
		default:
			e.row[i] = sum / count
		}
	}
	r.first, r.row = e.finishWith(e.plan.Operations[1:], steps.First, e.row)
	return samples, e.watch.err
}

// addHistograms is add for the rates of native histograms at some steps.
func (g *groups) addHistograms(row int, steps Span, rates *histogramRates) error {
	to, alone := &g.rows[row], g.memory.aggregation == None
	if alone {
		to.First, to.Values = steps.First, slices.Repeat([]float64{Missing()}, steps.Count())
	} else if err := g.memory.cover(to, steps, g.steps); err != nil {
		return err
	}
	if f, ok := rates.frame(); ok && !alone {
		switch sums, err := g.gridOf(row, &f); {
		case err != nil:
			return err
		case sums != nil:
			return rates.addTo(sums, steps)
		}
	}
	if to.Histograms == nil {
		if err := g.memory.reserve(to.Steps() * histogramSumBytes); err != nil {
			return err
		}
		to.Histograms = make([]HistogramSum, to.Steps())
	}
	for step := steps.First; step < steps.End; step++ {
		rate, err := rates.at(step)
		if err != nil {
			return err
		}
		if alone && rate != nil {
			rate.Compact(0)
		}
		sum := &to.Histograms[step-to.First]
		before := sum.bytes()
		sum.add(HistogramSum{Sum: rate})
		if err := g.memory.reserve(sum.bytes() - before); err != nil {
			return err
		}
	}
	return nil
}
