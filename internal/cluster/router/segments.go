package router

import (
	"cmp"
	"slices"

	"github.com/quorate/quorate/internal/query/kernel"
)

// segment is a time in which the same buckets may have samples that are not hidden.
type segment struct {
	kernel.Slice
	shards []*pinnedShard
	// overlap reports that the shards are of several buckets, as after a cut. A series may then
	// have samples in several of them.
	overlap bool
}

// segments divides the time of the shards. The segments ascend and do not overlap.
func (p *pinned) segments() []segment {
	var buckets []segment
	for i := range p.shards {
		s := &p.shards[i]
		own := kernel.Slice{After: max(s.times.Start, s.oldest, earliest) - 1, UpTo: s.times.End - 1}
		if n := len(buckets) - 1; n >= 0 && buckets[n].shards[0].bucket == s.bucket {
			b := &buckets[n]
			b.After, b.UpTo, b.shards = min(b.After, own.After), max(b.UpTo, own.UpTo), append(b.shards, s)
		} else {
			buckets = append(buckets, segment{Slice: own, shards: []*pinnedShard{s}})
		}
	}
	buckets = slices.DeleteFunc(buckets, func(b segment) bool { return b.After >= b.UpTo })
	slices.SortStableFunc(buckets, func(a, b segment) int { return cmp.Compare(a.After, b.After) })
	all := make([]segment, 0, len(buckets))
	var open []segment // the buckets that have begun, from the end of the last segment on
	for len(buckets)+len(open) > 0 {
		for len(buckets) > 0 && (len(open) == 0 || buckets[0].After == open[0].After) {
			open, buckets = append(open, buckets[0]), buckets[1:]
		}
		next := open[0]
		for _, b := range open[1:] {
			next.UpTo, next.shards, next.overlap = min(next.UpTo, b.UpTo), slices.Concat(next.shards, b.shards), true
		}
		if len(buckets) > 0 {
			next.UpTo = min(next.UpTo, buckets[0].After)
		}
		all = append(all, next)
		for i := range open {
			open[i].After = next.UpTo
		}
		open = slices.DeleteFunc(open, func(b segment) bool { return b.After == b.UpTo })
	}
	return all
}

// earliest is before every sample, and far from an overflow.
const earliest = -1 << 62

// stepRun is consecutive steps, end exclusive.
type stepRun struct{ first, end int }

// divideSteps returns for each segment the steps whose windows lie in no other, and the steps whose
// windows span several segments. The remaining steps have no samples.
func divideSteps(plan *kernel.Plan, segments []segment) (own []stepRun, spanning []int) {
	own = make([]stepRun, len(segments))
	if plan.Function == kernel.Listed { // each segment lists its own series
		for i, w := 0, plan.WindowOf(0); i < len(segments); i++ {
			if segments[i].After < w.UpTo && segments[i].UpTo > w.After {
				own[i].end = 1
			}
		}
		return own, nil
	}
	at := 0 // the first segment that the window has not passed
	for step := range plan.Steps() {
		w := plan.WindowOf(step)
		for at < len(segments) && segments[at].UpTo <= w.After {
			at++
		}
		switch {
		case at == len(segments) || segments[at].After >= w.UpTo:
		case at+1 < len(segments) && segments[at+1].After < w.UpTo:
			spanning = append(spanning, step)
		case own[at].end == 0:
			own[at] = stepRun{step, step + 1}
		default:
			own[at].end++
		}
	}
	return own, spanning
}

// runsOf divides ascending steps into runs.
func runsOf(steps []int) (runs []stepRun) {
	for _, step := range steps {
		if n := len(runs) - 1; n >= 0 && runs[n].end == step {
			runs[n].end++
		} else {
			runs = append(runs, stepRun{step, step + 1})
		}
	}
	return runs
}

// parts divides a segment into segments with different series: one for each shard if that is possible.
func (s *segment) parts() []segment {
	if s.overlap {
		return []segment{*s}
	}
	parts := make([]segment, len(s.shards))
	for i := range parts {
		parts[i] = segment{Slice: s.Slice, shards: s.shards[i : i+1]}
	}
	return parts
}

// base returns the only layer of a part, or nil if it has several.
func (s *segment) base() layer {
	if s.overlap || s.shards[0].overlay != nil {
		return nil
	}
	return s.shards[0].base
}

// evaluator returns the only view of a part if that is on this node and evaluates plans, or nil.
func (s *segment) evaluator() evaluator {
	here, _ := s.base().(localLayer)
	e, _ := here.view.(evaluator)
	return e
}
