package overlap

import (
	"cmp"
	"slices"
)

// scrapes are the samples of one sender in order of time, without staleness markers.
type scrapes []Sample

// search returns the position of the first sample at or after a time.
func (s scrapes) search(t int64) int {
	n, _ := slices.BinarySearchFunc(s, t, func(s Sample, t int64) int { return cmp.Compare(s.T, t) })
	return n
}

// interval estimates the time (ms) between the scrapes at sample n.
func (s scrapes) interval(n int) int64 {
	interval := LongestInterval
	if n > 0 {
		interval = min(interval, s[n].T-s[n-1].T)
	}
	if n+1 < len(s) {
		interval = min(interval, s[n+1].T-s[n].T)
	}
	return interval
}

// isSteady reports whether most distances between the samples are within a fifth of the one before. Events
// and readings by hand are not, so they are never taken for the work of a scraper.
func (s scrapes) isSteady() bool {
	steady := 0
	for n := 2; n < len(s); n++ {
		earlier, later := s[n-1].T-s[n-2].T, s[n].T-s[n-1].T
		if 5*max(later-earlier, earlier-later) <= earlier {
			steady++
		}
	}
	return len(s) >= minScrapes && 2*steady > len(s)-2
}

// steps counts how often the value rises, and how often it falls slightly.
func (s scrapes) steps() (rises, dips int) {
	for n := 1; n < len(s); n++ {
		switch {
		case s[n].V > s[n-1].V:
			rises++
		case FallsSlightly(s[n-1].V, s[n].V):
			dips++
		}
	}
	return rises, dips
}

// onlyRises reports whether the values alone show a counter.
func (s scrapes) onlyRises() bool {
	rises, dips := s.steps()
	return rises >= manyScrapes && dips == 0
}
