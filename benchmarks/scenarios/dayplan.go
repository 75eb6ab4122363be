package main

import (
	"cmp"
	"fmt"
	"time"
)

// dayPlan says when a day's samples begin, and when its bucket ends.
//
// The server treats a bucket as live only while its own clock is in it. Samples of a past day are a
// backfill: another budget of memory, and no registration of the series in the next bucket. So the
// day must end in the future, at about the time when the samples have caught up with the clock.
// Buckets begin at multiples of their span. A span that is a little longer than the day puts a border
// at that time, which is "midnight".
type dayPlan struct {
	start, midnight time.Time
	span            time.Duration
	// leeway is how far the samples may be ahead of the clock, and behind it at midnight.
	leeway time.Duration
	// midnightRound is the first round of the next bucket, and sealRound the first beside the seal.
	midnightRound, sealRound int
	holdRounds               int
}

// planAt plans a run that begins now.
func (d *dayInTheLife) planAt(now time.Time) (p dayPlan, err error) {
	length := time.Duration(d.Hours*float64(time.Hour)) - d.Night
	switch {
	case d.Interval <= 0 || d.Hold < 2*d.Interval:
		return p, fmt.Errorf("--hold is %v, and must be at least twice --interval (%v), which must be over 0", d.Hold, d.Interval)
	case d.Night < 2*d.Hold:
		return p, fmt.Errorf("--night is %v, and must be at least twice --hold (%v)", d.Night, d.Hold)
	case length < d.Night:
		return p, fmt.Errorf("--hours is %g, and must be at least twice --night (%v)", d.Hours, d.Night)
	case d.Speed < 0:
		return p, fmt.Errorf("speed of %g samples a second: want more than 0", d.Speed)
	}
	p.midnightRound, p.holdRounds = int(length/d.Interval), int(d.Hold/d.Interval)
	p.sealRound = p.midnightRound + int(d.Night/d.Interval)
	length = time.Duration(p.midnightRound) * d.Interval

	speed := cmp.Or(d.Speed, map[int]float64{1: 800_000, 3: 350_000}[d.Nodes])
	sending := time.Duration(float64(d.Series) * float64(p.midnightRound) / speed * float64(time.Second))
	if sending > length/2 {
		return p, fmt.Errorf("speed of %g samples a second: want at least twice the real rate", speed)
	}
	starting := 2 * d.Interval
	// The night runs ahead of the clock. The ten minutes are the default of buckets.future_bound.
	p.leeway = d.Night + 10*time.Minute
	p.span, p.midnight = spanEnding(now.Add(starting+sending+d.Hold/2), max(length, p.leeway))
	p.start = p.midnight.Add(-length)
	return p, nil
}

// spanEnding returns the shortest span of at least a length that has a border in the second from a
// time on, and that border.
func spanEnding(at time.Time, least time.Duration) (time.Duration, time.Time) {
	ms := at.UnixMilli()
	for span := least.Milliseconds(); ; span++ {
		if border := (ms + span - 1) / span * span; border-ms < 1000 {
			return time.Duration(span) * time.Millisecond, time.UnixMilli(border)
		}
	}
}
