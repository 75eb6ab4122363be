package blockmerge

import (
	"slices"
	"time"
)

// Input says for which times a part has blocks of one resolution.
type Input struct {
	Resolution time.Duration `json:"resolution,omitempty"`
	Spans      []Span        `json:"spans"`
}

func (i Input) isLike(other Input) bool { return i.Resolution == other.Resolution }

// Inputs returns what the part chooses its samples from.
func (p *Part) Inputs() (inputs []Input) {
	for _, b := range p.blocks {
		if !b.overlaps(p.Span) {
			continue
		}
		input := Input{Resolution: b.Resolution()}
		n := slices.IndexFunc(inputs, input.isLike)
		if n < 0 {
			n, inputs = len(inputs), append(inputs, input)
		}
		inputs[n].Spans = joinSpans(slices.Concat(inputs[n].Spans, common(b.spans, []Span{p.Span})), 0)
	}
	return inputs
}

// Change is how the inputs of a part differ from earlier ones.
type Change struct {
	// Mixes means that some time would now come from another resolution.
	Mixes bool
	// Adds means that the part may have samples that the earlier inputs lacked.
	Adds bool
}

// Compare returns how inputs have changed. It ignores short times, such as those that a compaction bridges.
func Compare(earlier, now []Input) (c Change) {
	all := func(Input) bool { return true }
	shared := common(spansOf(earlier, all), spansOf(now, all))
	for _, input := range now {
		asFine := func(other Input) bool { return other.Resolution <= input.Resolution }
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
