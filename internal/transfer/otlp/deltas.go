package otlp

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/quorate/quorate"
)

// A delta is stored as it comes. Queries recognise it by its start time: rate counts a sample in full if it starts
// before its own time, and not before the previous sample (isStartTimestampReset in Prometheus' promql/functions.go).
// Any other delta would pass for a value of a cumulative counter, and give a wrong rate.

const (
	deltaAdvice = "; set start_time_unix_nano to the beginning of the interval that the point counts " +
		"(deltas also need the limit use_start_timestamps), or send cumulative values"
	millisecond = 1_000_000 // ns
)

// deltas is what a request knows about its points with delta temporality.
type deltas struct {
	// rule is the reason to reject all of them, or "".
	rule string
	// anyShort means that one of them starts in the millisecond in which it ends.
	anyShort bool
}

// admitDeltas asks the hook about the deltas of a valid body. If it rejects them, the body is parsed again without
// them, since they also count for target_info.
func (r *Request) admitDeltas() {
	if r.err != nil || !slices.ContainsFunc(r.metrics, func(m metric) bool { return m.delta }) {
		return
	}
	if r.err = r.hooks.AdmitDeltas(); r.err != nil && quorate.KindOf(r.err) == quorate.Invalid {
		again := progress{body: r.body, hooks: r.hooks, deltas: deltas{rule: r.err.Error()}}
		r.reset()
		r.progress = again
		r.parse()
	}
}

// check returns the rule that the times (ns) of a delta violate, or "".
func (d *deltas) check(start, end uint64) string {
	switch {
	case start > end: // they may be equal, since the clock of the JavaScript SDK has only milliseconds
		return "a delta's start time is after its time" + deltaAdvice
	case deltaStart(start, end) <= 0:
		return "a delta has no start time" + deltaAdvice
	}
	d.anyShort = d.anyShort || millis(start) == millis(end)
	return ""
}

// deltaStart returns the start (ms) with which a delta is stored. One within a single millisecond starts a
// millisecond earlier. If it ended a millisecond later instead, it would overlap the next one.
func deltaStart(start, end uint64) int64 { return min(millis(start), millis(end)-1) }

func millis(ns uint64) int64 { return int64(ns) / millisecond }

// mergeShortDeltas handles consecutive deltas of a series that end in the same millisecond, as after a flush just
// before a shutdown. The series can have only one sample there, and would take an equal one for a repetition.
func (r *Request) mergeShortDeltas() {
	var all []*point
	for i := range r.points {
		if p := &r.points[i]; r.metrics[p.metric].delta && !p.stale {
			record(r, &all, p)
		}
	}
	kind := func(p *point) metricKind { return r.metrics[p.metric].kind }
	bySample := func(a, b *point) int {
		if a.key != b.key {
			return cmp.Or(cmp.Compare(a.key.Hi, b.key.Hi), cmp.Compare(a.key.Lo, b.key.Lo))
		}
		return cmp.Or(cmp.Compare(kind(a), kind(b)), cmp.Compare(millis(a.time), millis(b.time)))
	}
	slices.SortFunc(all, func(a, b *point) int {
		return cmp.Or(bySample(a, b), cmp.Compare(a.time, b.time), cmp.Compare(a.start, b.start), cmp.Compare(a.value, b.value))
	})
	for len(all) > 0 {
		n, consecutive := 1, true
		for ; n < len(all) && bySample(all[0], all[n]) == 0; n++ {
			consecutive = consecutive && (all[n].start >= all[n-1].time || all[n].repeats(all[n-1]))
		}
		if consecutive { // else they are of two senders
			r.mergeDeltas(all[:n])
		}
		if p := all[0]; millis(p.start) == millis(p.time) && r.outcome.Warning == "" {
			r.warn(fmt.Sprintf("metric %.200q: a delta starts and ends within one millisecond; it is lost if an earlier request had one that ends in it too", r.metrics[p.metric].name))
		}
		all = all[n:]
	}
	r.points = slices.DeleteFunc(r.points, func(p point) bool { return p.message == span{} })
}

// mergeDeltas gives each point of a sum the total, so that they are copies of one sample and keep their exemplars.
// Of histograms it rejects all but the first, and clears their messages.
func (r *Request) mergeDeltas(points []*point) {
	first, total := points[0], points[0].value
	m := &r.metrics[first.metric]
	for i, p := range points[1:] {
		if !p.repeats(points[i]) {
			total += p.value
		}
		if m.kind != sum && !p.repeats(first) {
			r.reject(m, "two deltas of one histogram end in the same millisecond; export it less often")
			p.message = span{}
		}
	}
	for _, p := range points {
		p.start, p.value = first.start, total
	}
}

// repeats reports whether a point is a copy of another of its series.
func (p *point) repeats(other *point) bool {
	return p.start == other.start && p.time == other.time && p.value == other.value
}
