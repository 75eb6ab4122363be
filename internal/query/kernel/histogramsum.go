package kernel

import (
	"math"
	"slices"

	"github.com/prometheus/prometheus/model/histogram"

	"github.com/quorate/quorate/internal/histograms"
)

// A histogram is dense if each side has at most one span, in which buckets may be empty. Dense
// histograms of one scale are added like rows of floats. Prometheus' own code adds all others.

const (
	// denseUnit divides the ends of a dense span, so that it seldom has to grow.
	denseUnit = 4
	// denseGap is how many empty buckets may be added to keep a side dense, up to a length of mostDense.
	denseGap, mostDense = 128, 4096
)

// HistogramSum is a sum of native histograms with its rounding error.
type HistogramSum struct {
	Sum, Carry *histogram.FloatHistogram // nil if there are none
	// Odd reports that Prometheus would return an annotation.
	Odd bool
}

// add adds another sum, and keeps none of its memory.
func (s *HistogramSum) add(other HistogramSum) {
	if s.Odd = s.Odd || other.isOdd(); other.Sum == nil || s.Odd {
		return
	}
	if s.Sum == nil {
		*s = other.clone()
		return
	}
	for _, h := range [...]*histogram.FloatHistogram{other.Sum, other.Carry} {
		if h != nil && !s.Odd && !s.addDense(h) {
			carry, _, reconciled, err := s.Sum.KahanAdd(h, s.Carry)
			s.Carry, s.Odd = carry, reconciled || err != nil
		}
	}
}

// isOdd is Odd, a zero threshold of NaN, or a carry with other buckets than the sum. Only another node
// can send these.
func (s *HistogramSum) isOdd() bool {
	h, c := s.Sum, s.Carry
	return s.Odd || h != nil && math.IsNaN(h.ZeroThreshold) ||
		h != nil && c != nil && (len(c.PositiveBuckets) != len(h.PositiveBuckets) || len(c.NegativeBuckets) != len(h.NegativeBuckets))
}

// side is the positive or the negative buckets of a histogram.
type side struct {
	spans   *[]histogram.Span
	buckets *[]float64
}

func sideOf(h *histogram.FloatHistogram, which int) side {
	if which == 0 {
		return side{&h.PositiveSpans, &h.PositiveBuckets}
	}
	return side{&h.NegativeSpans, &h.NegativeBuckets}
}

// indexes returns those of a dense side.
func (s side) indexes() Span {
	if len(*s.spans) == 0 {
		return Span{}
	}
	first := int((*s.spans)[0].Offset)
	return Span{first, first + len(*s.buckets)}
}

// widen gives a dense side more indexes.
func (s side) widen(has, to Span) {
	wider := make([]float64, to.Count())
	if has.Count() > 0 {
		copy(wider[has.First-to.First:], *s.buckets)
	}
	*s.spans, *s.buckets = []histogram.Span{{Offset: int32(to.First), Length: uint32(len(wider))}}, wider
}

// isAboveZero reports whether a bucket surely reaches beyond the zero bucket. Prometheus ignores
// the others in the right operand of a sum or a difference.
func isAboveZero(s histograms.Scale, index int) bool {
	const usual = -128 // the exponent of the clients' default threshold
	if histogram.IsCustomBucketsSchema(s.Schema) || s.ZeroThreshold <= 0x1p-128 && s.Schema >= 0 && index>>s.Schema > usual {
		return true
	}
	return math.Ldexp(float64(index), -int(s.Schema)) > math.Log2(max(s.ZeroThreshold, 0x1p-1000))+1e-9
}

// takesDense reports whether a histogram and the sum are dense, and their sum would be.
func (s *HistogramSum) takesDense(h *histogram.FloatHistogram) bool {
	scale := histograms.ScaleOf(h)
	if h.CounterResetHint != s.Sum.CounterResetHint || !scale.Equal(histograms.ScaleOf(s.Sum)) {
		return false
	}
	for which := range 2 {
		sum, more := sideOf(s.Sum, which), sideOf(h, which)
		if len(*more.buckets) == 0 {
			continue
		}
		has, adds := sum.indexes(), more.indexes()
		if len(*sum.spans) > 1 || len(*more.spans) > 1 || has.around(adds).Count() > min(has.Count()+adds.Count()+denseGap, mostDense) {
			return false
		}
		if !isAboveZero(scale, adds.First) {
			if at := slices.IndexFunc(*more.buckets, func(v float64) bool { return v != 0 }); at >= 0 && !isAboveZero(scale, adds.First+at) {
				return false
			}
		}
	}
	return true
}

// addDense adds a histogram if takesDense allows it.
func (s *HistogramSum) addDense(h *histogram.FloatHistogram) bool {
	if !s.takesDense(h) {
		return false
	}
	if s.Carry == nil {
		c := s.Sum.Copy()
		c.Count, c.Sum, c.ZeroCount, s.Carry = 0, 0, 0, c
		clear(c.PositiveBuckets)
		clear(c.NegativeBuckets)
	}
	s.Sum.Count, s.Carry.Count = addTo(s.Sum.Count, s.Carry.Count, h.Count)
	s.Sum.Sum, s.Carry.Sum = addTo(s.Sum.Sum, s.Carry.Sum, h.Sum)
	s.Sum.ZeroCount, s.Carry.ZeroCount = addTo(s.Sum.ZeroCount, s.Carry.ZeroCount, h.ZeroCount)
	for which := range 2 {
		sum, carry, more := sideOf(s.Sum, which), sideOf(s.Carry, which), sideOf(h, which)
		if len(*more.buckets) == 0 {
			continue
		}
		has, adds := sum.indexes(), more.indexes()
		all := has.around(adds)
		if all != has {
			sum.widen(has, all)
			carry.widen(has, all)
		}
		addBuckets((*sum.buckets)[adds.First-all.First:], (*carry.buckets)[adds.First-all.First:], *more.buckets)
	}
	return true
}

func addBuckets(sums, carries, more []float64) {
	done := 0
	if hasVectors() {
		done = vectorBuckets(more, sums[:len(more)], carries[:len(more)])
	}
	for i := done; i < len(more); i++ {
		sums[i], carries[i] = addTo(sums[i], carries[i], more[i])
	}
}

func (s *HistogramSum) bytes() (n int) {
	if s.Sum != nil {
		n = s.Sum.Size()
	}
	if s.Carry != nil {
		n += s.Carry.Size()
	}
	return n
}

// total returns the sum with its rounding error, and without empty buckets.
func (s *HistogramSum) total() *histogram.FloatHistogram {
	h := s.Sum.Copy()
	if c := s.Carry; c != nil { // it has the same buckets
		h.Count, h.Sum, h.ZeroCount = h.Count+c.Count, h.Sum+c.Sum, h.ZeroCount+c.ZeroCount
		for which := range 2 {
			buckets := *sideOf(h, which).buckets
			for i, v := range *sideOf(c, which).buckets {
				buckets[i] += v
			}
		}
	}
	return h.Compact(0)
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
		case s.isOdd() || s.Sum != nil && p.Counts != nil && p.Counts[i] > 0: // mixed with floats
			return nil, errHistograms
		case s.Sum == nil:
			continue
		}
		if all[i] = s.Sum; a != None {
			all[i] = s.total()
		}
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
			p.Histograms[first+i].add(*s)
		}
	}
}
