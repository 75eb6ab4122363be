package otlp

import (
	"cmp"
	"slices"

	"github.com/quorate/quorate"
)

// A delta is stored as it comes. Queries recognise it by its start time: rate counts a sample in full if it starts
// before its own time, and not before the previous sample (isStartTimestampReset in Prometheus' promql/functions.go).
// Any other delta would pass for a value of a cumulative counter, and give a wrong rate.

const (
	deltaAdvice = "; set start_time_unix_nano to the beginning of the interval that the point counts, or send cumulative values"
	millisecond = 1_000_000 // ns
)

// deltas is what a request knows about its points with delta temporality.
type deltas struct {
	// asked means that Hooks.AdmitDeltas was called. rule is its reason to reject them, or "".
	asked bool
	rule  string
	// anyShort means that one of them starts in the millisecond in which it ends.
	anyShort bool
}

// admitDeltas returns the reason to reject all deltas, or "".
func (r *Request) admitDeltas() string {
	if !r.deltas.asked && r.err == nil {
		r.deltas.asked = true
		if err := r.hooks.AdmitDeltas(); err != nil && quorate.KindOf(err) == quorate.Invalid {
			r.deltas.rule = err.Error()
		} else {
			r.err = err
		}
	}
	return r.deltas.rule
}

// check returns the rule that the times (ns) of a delta violate, or "".
func (d *deltas) check(start, end uint64) string {
	switch {
	case start >= end:
		return "a delta's start time is not before its time" + deltaAdvice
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
	slices.SortFunc(all, func(a, b *point) int { return cmp.Or(bySample(a, b), cmp.Compare(a.time, b.time)) })
	for len(all) > 0 {
		n, consecutive := 1, true
		for ; n < len(all) && bySample(all[0], all[n]) == 0; n++ {
			consecutive = consecutive && all[n].start >= all[n-1].time
		}
		if n > 1 && consecutive { // those that overlap are repetitions, or of two senders
			r.mergeDeltas(all[:n])
		}
		all = all[n:]
	}
	r.points = slices.DeleteFunc(r.points, func(p point) bool { return p.message == span{} })
}

// mergeDeltas gives each point of a sum the total, so that they are copies of one sample and keep their exemplars.
// Of histograms it rejects all but the first, and clears their messages.
func (r *Request) mergeDeltas(points []*point) {
	first := points[0]
	if m := &r.metrics[first.metric]; m.kind != sum {
		for _, p := range points[1:] {
			r.reject(m, "two deltas of one histogram end in the same millisecond; export it less often")
			p.message = span{}
		}
		return
	}
	for _, p := range points[1:] {
		first.value += p.value
	}
	for _, p := range points[1:] {
		p.start, p.value = first.start, first.value
	}
}
