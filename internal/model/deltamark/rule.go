package deltamark

import "math"

// Rule says which plain starts a read uses. It always uses marked and pinned ones. The zero value uses all.
type Rule struct {
	// Hides means that the plain starts of the samples from the time From (ms) on are ignored.
	Hides bool
	From  int64
}

// PlainUntil returns the rule that uses the plain starts of the samples before a time (ms). math.MinInt64 means
// none of them, and math.MaxInt64 all.
func PlainUntil(time int64) Rule {
	if time == math.MaxInt64 {
		return Rule{}
	}
	return Rule{Hides: true, From: time}
}

// HidesAt reports whether the plain start of a sample at a time is ignored.
func (r Rule) HidesAt(time int64) bool { return r.Hides && time >= r.From }

// Divides reports whether the rule changes between two times.
func (r Rule) Divides(first, last int64) bool { return r.HidesAt(first) != r.HidesAt(last) }

// Of returns the start that a read uses for a sample: a marked one, a real one, or 0 for none.
func (r Rule) Of(stored, time int64) int64 {
	if !IsTagged(stored) && r.HidesAt(time) {
		return 0
	}
	return Unpin(stored)
}

// Intake says what a write does with the starts that it is sent.
type Intake uint8

const (
	// AllPlain replaces marks and pins by real starts.
	AllPlain Intake = iota
	// KeepMarks keeps marks. It is for a cluster before PinFormat, which uses all starts of a tenant with deltas.
	KeepMarks
	// KeepPins keeps marks and pins.
	KeepPins
	// PinPlain also pins the plain starts. It is for a copy that does not say which of them belong to deltas.
	PinPlain
)

// Stored returns the start with which a sample is stored.
func (i Intake) Stored(sent, time int64) int64 {
	switch i {
	case AllPlain:
		return Start(sent, time)
	case KeepMarks:
		return Unpin(sent)
	case PinPlain:
		return Pin(sent, time)
	default:
		return sent
	}
}
