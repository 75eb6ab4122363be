package kernel

import (
	"math"
	"slices"
)

// Partial is the intermediate result of one group, step by step, after some of its
// series. The aggregation determines which fields are set. Partials of one group from
// several places are merged.
type Partial struct {
	// Values are the sum, minimum or maximum or, without an aggregation, the values of
	// the only series.
	Values []float64
	// Carries are the rounding errors of sums.
	Carries []float64
	// Counts are the numbers of series with a value.
	Counts []uint32
	// Histograms are sums of native histograms; nil if there are none.
	Histograms []HistogramSum
}

// Fits reports whether a partial has the right fields and lengths for an aggregation
// and a number of steps.
func (p *Partial) Fits(a Aggregation, steps int) bool {
	length := func(there bool) int {
		if there {
			return steps
		}
		return 0
	}
	return len(p.Values) == length(!a.counts()) && len(p.Carries) == length(a.sums()) && len(p.Counts) == length(a != None)
}

func (a Aggregation) sums() bool { return a == Sum || a == Average }

func (a Aggregation) counts() bool { return a == Count || a == Group }

// partial returns an empty partial.
func (a Aggregation) partial(steps int) Partial {
	if a == None {
		return Partial{Values: slices.Repeat([]float64{Missing()}, steps)}
	}
	p := Partial{Counts: make([]uint32, steps)}
	if !a.counts() {
		p.Values = make([]float64, steps)
	}
	if a.sums() {
		p.Carries = make([]float64, steps)
	}
	return p
}

// addValue adds the value of a series at one step, which must not be Missing.
func (p *Partial) addValue(a Aggregation, step int, v float64) {
	switch p.Counts[step]++; {
	case a.counts():
	case p.Counts[step] == 1:
		p.Values[step] = v
	case a.sums():
		p.Values[step], p.Carries[step] = addTo(p.Values[step], p.Carries[step], v)
	case a.replaces(p.Values[step], v):
		p.Values[step] = v
	}
}

// steps returns the number of steps.
func (p *Partial) steps() int { return max(len(p.Values), len(p.Counts)) }

// replaces reports whether a value replaces another in Min or Max. Any number replaces
// NaN.
func (a Aggregation) replaces(before, v float64) bool {
	if a == Min {
		return before > v || before != before
	}
	return before < v || before != before
}

// part returns the partial for the steps from one to another, end exclusive. It shares
// memory with p.
func (p *Partial) part(from, to int) Partial {
	part := Partial{}
	if p.Values != nil {
		part.Values = p.Values[from:to]
	}
	if p.Carries != nil {
		part.Carries = p.Carries[from:to]
	}
	if p.Counts != nil {
		part.Counts = p.Counts[from:to]
	}
	if p.Histograms != nil {
		part.Histograms = p.Histograms[from:to]
	}
	return part
}

// reset empties the partial of an aggregation.
func (p *Partial) reset() {
	clear(p.Values)
	clear(p.Carries)
	clear(p.Counts)
	p.Histograms = nil
}

func (p *Partial) clone() Partial {
	return Partial{slices.Clone(p.Values), slices.Clone(p.Carries), slices.Clone(p.Counts), cloneSums(p.Histograms)}
}

// empty reports whether no step has a value.
func (p *Partial) empty() bool {
	if slices.ContainsFunc(p.Histograms, func(s HistogramSum) bool { return s.isThere() }) {
		return false
	}
	if p.Counts == nil {
		return !slices.ContainsFunc(p.Values, isThere)
	}
	return !slices.ContainsFunc(p.Counts, func(n uint32) bool { return n > 0 })
}

// merge adds the results of other series, or of the same series at other steps. first
// is the position of other's first step.
func (p *Partial) merge(a Aggregation, other *Partial, first int) {
	p.mergeHistograms(other, first)
	if a == None {
		for i, v := range other.Values {
			if isThere(v) { // else another place may have the step
				p.Values[first+i] = v
			}
		}
		return
	}
	if a.sums() {
		into := p.part(first, first+len(other.Counts))
		into.mergeSums(other)
		return
	}
	for from, n := range other.Counts {
		i := first + from
		if n > 0 && !a.counts() && (p.Counts[i] == 0 || a.replaces(p.Values[i], other.Values[from])) {
			p.Values[i] = other.Values[from]
		}
		p.Counts[i] += n
	}
}

// mergeSums is merge for sums of the same steps.
func (p *Partial) mergeSums(other *Partial) {
	n := len(other.Counts)
	sums, carries, counts := p.Values[:n], p.Carries[:n], p.Counts[:n]
	values, theirCarries := other.Values[:n], other.Carries[:n]
	for i, more := range other.Counts {
		switch total, lost := twoSum(sums[i], values[i]); {
		case more == 0:
		case counts[i] == 0:
			sums[i], carries[i] = values[i], theirCarries[i]
		case lost == lost:
			sums[i], carries[i] = total, carries[i]+lost+theirCarries[i]
		default:
			if sums[i], carries[i] = addTo(sums[i], carries[i], values[i]); !math.IsInf(sums[i], 0) {
				carries[i] += theirCarries[i]
			}
		}
		counts[i] += more
	}
}

// finish returns the group's values, or none if no step has one.
func (p *Partial) finish(a Aggregation) ([]float64, error) {
	if a == None {
		return p.Values, nil
	}
	values, some := make([]float64, len(p.Counts)), p.Histograms != nil
	copy(values, p.Values)
	for i, n := range p.Counts {
		if n == 0 {
			values[i] = Missing()
			continue
		}
		some = true
		switch {
		case a == Sum:
			values[i] += p.Carries[i]
		case a == Average && math.IsInf(values[i], 0):
			return nil, Overflow // Prometheus computes this differently
		case a == Average:
			values[i] = values[i]/float64(n) + p.Carries[i]/float64(n)
		case a == Count:
			values[i] = float64(n)
		case a == Group:
			values[i] = 1
		}
	}
	if !some {
		return nil, nil
	}
	return values, nil
}
