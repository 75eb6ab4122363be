package backup

import "github.com/quorate/quorate/internal/archive"

// roundTimes tells the uploads of later rounds from those of earlier ones (PROTOCOL 40).
//
// A tail has the start of the round for which it was uploaded. But the clock may go back, or be behind the
// last leader's, so an old tail may have a time after the present round's start. Only a time above those of
// all earlier rounds proves that an upload came after them.
type roundTimes struct {
	// latest is the highest time (ms) that the rounds so far may have given to a tail or a point.
	latest int64
}

// takeOver takes the times of the last point that an earlier leader wrote, because nodes report its tails
// again. That leader may have begun other rounds until now (ms).
func (r *roundTimes) takeOver(last *archive.Point, now int64) {
	r.latest = max(now, last.Start)
	for _, tail := range last.Tails {
		r.latest = max(r.latest, tail.Time)
	}
}

// begin records the start (ms) of a round. A point that is complete through the returned time has every
// write from before this round. That time is the start, unless the clock has gone back.
func (r *roundTimes) begin(start int64) (enough int64) {
	enough = max(start, r.latest+1)
	r.latest = max(r.latest, start)
	return enough
}
