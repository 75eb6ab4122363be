package writer

import (
	"cmp"

	"github.com/quorate/quorate/internal/model/deltamark"
	"github.com/quorate/quorate/internal/model/wire"
)

// This file has the rules by which a series passes from one sender to another (PROTOCOL 51).
// They read times, and never values.

// stamp has the times (ms) of a sample. A start of 0 means none.
type stamp struct{ time, start int64 }

// neighbours are the samples of a series around a time, in order. before ends at that time or earlier.
type neighbours struct{ before, after []stamp }

// moveTo divides the samples at a later time.
func (n *neighbours) moveTo(time int64) {
	for len(n.after) > 0 && n.after[0].time <= time {
		n.before, n.after = append(n.before, n.after[0]), n.after[1:]
	}
}

// add adds a sample at the dividing time, unless there is one.
func (n *neighbours) add(s stamp) {
	if n.back(0).time != s.time {
		n.before = append(n.before, s)
	}
}

// back returns the last sample of before, or the one so many places earlier. It is zero if there is none.
func (n *neighbours) back(places int) stamp {
	if places >= len(n.before) {
		return stamp{}
	}
	return n.before[len(n.before)-1-places]
}

// rivalOf returns the sample of another writer that keeps a cumulative point out, or zero.
// Start times that differ by at most slack (ms) are those of one writer.
func (n *neighbours) rivalOf(point stamp, slack int64) stamp {
	last := n.back(0)
	if !mayFollow(n.back(1), last, point, slack) {
		return last
	}
	isRetry := last.time == point.time
	if !isRetry && len(n.after) > 0 && !mayFollow(last, point, n.after[0], slack) {
		return n.after[0]
	}
	return stamp{}
}

// mayFollow reports whether next may be the next sample of a series that ends with earlier and last.
func mayFollow(earlier, last, next stamp, slack int64) bool {
	overlap, silence := last.time-next.start, next.time-last.time
	switch {
	case !deltamark.IsPlain(last.start) || !deltamark.IsPlain(next.start):
		return true
	case max(last.start, next.start)-min(last.start, next.start) <= slack: // the same writer
		return true
	case overlap <= slack: // a restart
		return true
	}
	// The last writer has ended if its export is overdue. In a rolling update, the two have hardly
	// overlapped, so the new one need not wait as long as a replica that has run beside it for hours.
	interval := min(last.time-max(earlier.time, last.start), wire.WriterMemory)
	wait := max(interval*3/2, min(overlap, wire.HandoverTime))
	return silence > min(wait, wire.WriterMemory)
}

const (
	// scrapesAround is the number of samples on each side of a stale marker that tell its series' interval.
	scrapesAround = 30
	// A scrape may be off its schedule by this part of its interval.
	scrapeJitter = 20
)

// isScrapedAt reports whether another scraper has kept a series going at the time of a stale marker.
func (n *neighbours) isScrapedAt(marker int64) bool {
	last := n.back(0)
	if len(n.before) == 0 || len(n.after) == 0 || last.time == marker {
		return false
	}
	before, after := n.before[max(len(n.before)-scrapesAround, 0):], n.after[:min(len(n.after), scrapesAround)]
	interval := cmp.Or(steadyInterval(before), steadyInterval(after))
	jitter, gap := interval/scrapeJitter, n.after[0].time-last.time
	// A scraper's own marker stands in the place of a scrape. So the samples around it are two intervals
	// apart or more, and the interval before it has only one.
	lacksNoScrape := gap < 2*(interval-jitter)
	hasExtraScrape := marker-n.back(1).time < interval+jitter && last.time-n.back(1).time < interval-jitter
	return gap <= wire.HandoverTime && (lacksNoScrape || hasExtraScrape)
}

// steadyInterval returns the shortest interval at which three samples follow each other, or 0.
// Those of another scraper may lie between them.
func steadyInterval(samples []stamp) (interval int64) {
	for _, step := range []int{1, 2} {
		for i := 2 * step; i < len(samples); i++ {
			first, second := samples[i-step].time-samples[i-2*step].time, samples[i].time-samples[i-step].time
			isSteady := max(first, second)-min(first, second) <= first/scrapeJitter
			if isSteady && (interval == 0 || first < interval) {
				interval = first
			}
		}
	}
	return interval
}
