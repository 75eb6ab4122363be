package chunk

import (
	"slices"

	"github.com/prometheus/prometheus/model/histogram"

	"github.com/quorate/quorate/internal/histograms"
)

// leastRising is the number of histograms from which packed ones are smaller without a trial.
const leastRising = MaxFloatRows / 2

// AppendRising packs the usual series of histograms directly: many integer counters of one scale without
// a reset, and after them only floats, such as a stale marker. Encoding them with chunkenc first would
// take longer than all else of their seal. It returns the samples that it has not packed, which are
// all for any other series. New bytes are valid forever.
func (p *Packer) AppendRising(dst []Chunk, samples []Sample) (_ []Chunk, rest []Sample) {
	n := 0
	for n < len(samples) && samples[n].H != nil {
		n++
	}
	if n < leastRising || slices.ContainsFunc(samples[n:], func(s Sample) bool { return s.H != nil || s.FH != nil }) || !p.takeRising(samples[:n]) {
		return dst, samples
	}
	p.waiting, p.rest = p.rest, p.waiting
	for from, rows := 0, 0; from < n; from += rows {
		rows = min(n-from, MaxFloatRows)
		p.waiting.Reset()
		p.waiting.AppendRows(&p.rest, from, from+rows)
		for !p.plan(rows) {
			rows /= 2 // one valid row always fits
		}
		p.starts = p.starts[:0]
		for i := range rows {
			p.starts = append(p.starts, samples[from+i].ST)
		}
		dst = append(dst, p.encode(PackedHistograms, rows))
	}
	return dst, samples[n:]
}

// takeRising makes integer histograms the waiting rows, and reports whether they rise and can be packed.
func (p *Packer) takeRising(samples []Sample) bool {
	t := &p.waiting
	t.Reset()
	for i, s := range samples {
		h := s.H
		l := histograms.Layout{
			Scale:   histograms.Scale{Schema: h.Schema, ZeroThreshold: h.ZeroThreshold, Bounds: h.CustomValues},
			Spans:   [2][]histogram.Span{h.PositiveSpans, h.NegativeSpans},
			Buckets: [2]int{len(h.PositiveBuckets), len(h.NegativeBuckets)},
		}
		marked := h.CounterResetHint == histogram.CounterReset
		numbers := t.Grow([]int64{s.T}, &l, histograms.Row{Hint: histogram.NotCounterReset, Marked: marked})
		if h.CounterResetHint == histogram.GaugeType || marked && i > 0 {
			return false
		}
		numbers[histograms.Count], numbers[histograms.Sum], numbers[histograms.ZeroCount] = float64(h.Count), h.Sum, float64(h.ZeroCount)
		addUp(numbers[histograms.Totals:], h.PositiveBuckets)
		addUp(numbers[histograms.Totals+len(h.PositiveBuckets):], h.NegativeBuckets)
	}
	if !p.fits(0, PackedHistograms) {
		return false
	}
	for row := range t.Rows {
		if t.IsStale(row) || row > 0 && !t.Continues(row) {
			return false
		}
	}
	return true
}

// addUp is the inverse of differences.
func addUp(counts []float64, differences []int64) {
	count := int64(0)
	for i, d := range differences {
		count += d
		counts[i] = float64(count)
	}
}
