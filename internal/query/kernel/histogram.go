package kernel

import (
	"fmt"
	"time"

	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/model/value"
	upstream "github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"
)

// Series of native histograms are evaluated with Prometheus' own functions and sums:
// there are few of them, and each has as much data as many others. If Prometheus would
// return an annotation, the evaluation is left to its engine.

// TakesHistograms reports whether kernels can evaluate the plan for series of native
// histograms.
func (p *Plan) TakesHistograms() bool {
	return (p.Function == Rate || p.Function == Increase) && (p.Aggregation == Sum || p.Aggregation == None) && len(p.Operations) == 0
}

var errHistograms = fmt.Errorf("native histograms: %w", NativeHistograms)

// histograms evaluates series of native histograms.
type histograms struct {
	function upstream.FunctionCall
	args     parser.Expressions
	helper   upstream.EvalNodeHelper
	points   []upstream.HPoint
	times    []int64
	windows  windows
	row      []*histogram.FloatHistogram
	reserved int // bytes of a row
}

// histogramRowBytes is the memory that a row may have beyond what is reserved.
const histogramRowBytes = 1 << 20

func newHistograms(p *Plan) *histograms {
	name := "rate"
	if p.Function == Increase {
		name = "increase"
	}
	ms := func(n int64) time.Duration { return time.Duration(n) * time.Millisecond }
	return &histograms{
		function: upstream.FunctionCalls[name],
		args:     parser.Expressions{&parser.MatrixSelector{Range: ms(p.Window), VectorSelector: &parser.VectorSelector{Offset: ms(p.Offset)}}},
	}
}

// HistogramRow is Row for native histograms. A step without one has nil. The slice
// is valid until the next call, the histograms stay valid. It reserves the memory of its largest row.
func (e *Evaluator) HistogramRow(c *Columns, room Room) (first int, row []*histogram.FloatHistogram, samples Samples, err error) {
	if !e.plan.TakesHistograms() {
		return 0, nil, samples, errHistograms
	}
	if e.histograms == nil {
		e.histograms = newHistograms(e.plan)
	}
	h := e.histograms
	h.points, h.times = h.points[:0], h.times[:0]
	for i, sample := range c.Histograms {
		if !value.IsStaleNaN(sample.Sum) && c.Times[i] >= e.plan.Oldest {
			h.points, h.times = append(h.points, upstream.HPoint{T: c.Times[i], H: sample}), append(h.times, c.Times[i])
		}
	}
	h.windows.set(e.plan, h.times, e.vectors)
	h.row = h.row[:0]
	read, bytes := int32(0), 0
	for i, to := range h.windows.to {
		from := h.windows.from[i]
		points := h.points[from:to]
		for at, p := range points {
			size := int64(p.H.Size()+8) / 16 // as Prometheus counts it
			samples.Counted += size
			if from+int32(at) >= read {
				samples.Read += size
			}
		}
		read = max(read, to)
		if from == to {
			continue
		}
		if e.watch.check(); e.watch.err != nil {
			return 0, nil, samples, e.watch.err
		}
		h.helper.Ts, h.helper.Out = e.plan.Start+int64(h.windows.first+i)*e.plan.Step, h.helper.Out[:0]
		result, said := h.function(nil, upstream.Matrix{{Histograms: points}}, h.args, &h.helper)
		if len(said) > 0 {
			return 0, nil, samples, errHistograms
		}
		if len(result) == 0 {
			continue
		}
		if len(h.row) == 0 {
			first = h.windows.first + i
		}
		for first+len(h.row) < h.windows.first+i {
			h.row = append(h.row, nil)
		}
		h.row = append(h.row, result[0].H)
		bytes += result[0].H.Size()
		if err := h.reserve(room, bytes); err != nil {
			return 0, nil, samples, err
		}
	}
	return first, h.row, samples, nil
}

// reserve reserves memory for a row that has grown to some bytes.
func (h *histograms) reserve(room Room, bytes int) error {
	more := bytes - h.reserved
	if more < histogramRowBytes {
		return nil
	}
	h.reserved = bytes
	return room.Reserve(more)
}

// addHistograms is add for native histograms. The partial then owns the row's histograms.
func (p *Partial) addHistograms(first int, row []*histogram.FloatHistogram) {
	if p.Histograms == nil {
		p.Histograms = make([]HistogramSum, p.Steps())
	}
	for i, h := range row {
		if h != nil {
			p.Histograms[first+i].add(HistogramSum{Sum: h})
		}
	}
}

// HistogramSum is a sum of native histograms with its rounding error.
type HistogramSum struct {
	Sum, Carry *histogram.FloatHistogram // nil if there are none
	// Odd reports that Prometheus would return an annotation.
	Odd bool
}

// add adds another sum and then owns its histograms.
func (s *HistogramSum) add(other HistogramSum) {
	if s.Odd = s.Odd || other.Odd; other.Sum == nil || s.Odd {
		return
	}
	if s.Sum == nil {
		*s = other
		return
	}
	carry, _, reconciled, err := s.Sum.KahanAdd(other.Sum, s.Carry)
	s.Carry = carry
	if other.Carry != nil && err == nil {
		if s.Carry == nil {
			s.Carry = other.Carry
		} else {
			s.Carry, _, _, err = s.Carry.Add(other.Carry)
		}
	}
	s.Odd = reconciled || err != nil
}

func (s HistogramSum) clone() HistogramSum {
	if s.Sum != nil {
		s.Sum = s.Sum.Copy()
	}
	if s.Carry != nil {
		s.Carry = s.Carry.Copy()
	}
	return s
}

func (s *HistogramSum) isThere() bool { return s.Sum != nil || s.Odd }

// finishHistograms returns the group's histograms, or nil if there are none.
func (p *Partial) finishHistograms(a Aggregation) ([]*histogram.FloatHistogram, error) {
	if p.Histograms == nil {
		return nil, nil
	}
	all := make([]*histogram.FloatHistogram, len(p.Histograms))
	for i := range p.Histograms {
		s := &p.Histograms[i]
		switch {
		case s.Odd || s.Sum != nil && p.Counts != nil && p.Counts[i] > 0: // mixed with floats
			return nil, errHistograms
		case s.Sum == nil:
			continue
		}
		all[i] = s.Sum
		if a == None {
			continue
		}
		sum := s.clone()
		if sum.Carry != nil {
			added, _, _, err := sum.Sum.Add(sum.Carry)
			if err != nil {
				return nil, errHistograms
			}
			sum.Sum = added
		}
		all[i] = sum.Sum.Compact(0)
	}
	return all, nil
}

// mergeHistograms is Partial.merge for histograms. It does not change other.
func (p *Partial) mergeHistograms(other *Partial, first int) {
	if other.Histograms == nil {
		return
	}
	if p.Histograms == nil {
		p.Histograms = make([]HistogramSum, p.Steps())
	}
	for i := range other.Histograms {
		if s := &other.Histograms[i]; s.isThere() {
			p.Histograms[first+i].add(s.clone())
		}
	}
}
