package blockmerge

import (
	"slices"
	"time"
)

// Input says for which times a part has the blocks of one replica at one resolution.
type Input struct {
	Replica    string        `json:"replica"`
	Resolution time.Duration `json:"resolution,omitempty"`
	Spans      []Span        `json:"spans"`
}

func (i Input) isLike(other Input) bool {
	return i.Replica == other.Replica && i.Resolution == other.Resolution
}

// Inputs returns what the part chooses its samples from.
func (p *Part) Inputs() (inputs []Input) {
	for _, b := range p.blocks {
		if !b.overlaps(p.Span) {
			continue
		}
		input := Input{Replica: b.naming.replica.String(), Resolution: b.Resolution()}
		n := slices.IndexFunc(inputs, input.isLike)
		if n < 0 {
			n, inputs = len(inputs), append(inputs, input)
		}
		inputs[n].Spans = joinSpans(slices.Concat(inputs[n].Spans, common(b.spans, []Span{p.Span})), 0)
	}
	return inputs
}

// MayChoose reports whether the part may have several replicas or resolutions of a series.
func (p *Part) MayChoose() bool {
	return len(p.Inputs()) > 1 || slices.ContainsFunc(p.blocks, func(b *candidate) bool { return len(b.naming.ofSeries) > 0 })
}

// Change is how the inputs of a part differ from earlier ones.
type Change struct {
	// Mixes means that some time would now come from other replicas or resolutions. Both versions
	// together may make a counter fall.
	Mixes bool
	// Adds means that the part may have samples that the earlier inputs lacked.
	Adds bool
}

// Compare returns how inputs have changed. It ignores short times, such as those that a compaction bridges.
func Compare(earlier, now []Input) (c Change) {
	all := func(Input) bool { return true }
	shared := common(spansOf(earlier, all), spansOf(now, all))
	for _, input := range now {
		asFine := func(other Input) bool { return other.Replica == input.Replica && other.Resolution <= input.Resolution }
		c.Adds = c.Adds || exceeds(input.Spans, spansOf(earlier, asFine), input.Resolution)
		c.Mixes = c.Mixes || exceeds(common(input.Spans, shared), spansOf(earlier, input.isLike), input.Resolution)
	}
	for _, input := range earlier {
		c.Mixes = c.Mixes || exceeds(common(input.Spans, shared), spansOf(now, input.isLike), input.Resolution)
	}
	return c
}

func spansOf(inputs []Input, take func(Input) bool) (spans []Span) {
	for _, input := range inputs {
		if take(input) {
			spans = append(spans, input.Spans...)
		}
	}
	return joinSpans(spans, 0)
}

func common(some, others []Span) (spans []Span) {
	for _, s := range some {
		for _, other := range others {
			if both := s.Within(other); !both.IsEmpty() {
				spans = append(spans, both)
			}
		}
	}
	return spans
}

// exceeds reports whether spans have more than a short time outside joined ones.
func exceeds(spans, joined []Span, resolution time.Duration) bool {
	isLong := func(s Span) bool { return s.Max-s.Min > max(shortestHole, resolution).Milliseconds() }
	return slices.ContainsFunc(spans, func(s Span) bool { return slices.ContainsFunc(s.without(joined), isLong) })
}
