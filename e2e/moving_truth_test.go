//go:build moving

package e2e

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/value"
	"github.com/prometheus/prometheus/prompb"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/tsdb/chunkenc"
	"github.com/stretchr/testify/require"
)

// checkHistory reads every sample of a cluster from Quorate, and compares it with what was scraped.
func checkHistory(t *testing.T, base, tenant string, start time.Time, c scrapedCluster, within stretch) {
	t.Helper()
	missing := map[string]scrapedSeries{}
	for _, s := range c.series {
		if s.target.life.overlaps(within) {
			missing[labels.NewBuilder(s.labels).Set("cluster", c.name).Labels().String()] = s
		}
	}
	set := remoteRead(t, base, tenant, prompb.ReadRequest_STREAMED_XOR_CHUNKS, 0, time.Now().UnixMilli(), labels.MustNewMatcher(labels.MatchEqual, "cluster", c.name))
	samples := 0
	for set.Next() {
		name := set.At().Labels().String()
		series, known := missing[name]
		require.True(t, known, "%s was never scraped", name)
		delete(missing, name)
		m := movedSeries{scrapedSeries: series, scrapers: c.scrapers, points: movedPoints(t, set.At(), start)}
		m.values = slices.DeleteFunc(slices.Clone(m.points), func(p movedPoint) bool { return p.stale })
		samples += len(m.points)
		findings := []error{m.checkCoverage(within), m.checkRaw(within), m.checkEnds(within)}
		for _, days := range []stretch{{0, fiveMinutesFrom}, {fiveMinutesFrom, rawFrom}, {rawFrom, historyEnd}} {
			if m.counter {
				findings = append(findings, m.checkCounter(days))
			} else {
				findings = append(findings, m.checkGauge(days))
			}
		}
		for _, err := range findings {
			if err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}
	}
	require.NoError(t, set.Err())
	for name := range missing {
		t.Errorf("%s is missing", name)
	}
	t.Logf("%d samples", samples)
}

// movedPoint is a sample in Quorate.
type movedPoint struct {
	at    time.Duration
	v     float64 // of a histogram, its count
	h     *histogram.FloatHistogram
	stale bool
}

func movedPoints(t *testing.T, series storage.Series, start time.Time) (all []movedPoint) {
	t.Helper()
	it := series.Iterator(nil)
	for kind := it.Next(); kind != chunkenc.ValNone; kind = it.Next() {
		p := movedPoint{at: time.UnixMilli(it.AtT()).Sub(start)}
		if kind == chunkenc.ValFloat {
			_, p.v = it.At()
			p.stale = value.IsStaleNaN(p.v)
		} else {
			_, p.h = it.AtFloatHistogram(nil)
			p.v, p.stale = p.h.Count, value.IsStaleNaN(p.h.Sum)
		}
		all = append(all, p)
	}
	require.NoError(t, it.Err())
	return all
}

func pointsIn(points []movedPoint, within stretch) []movedPoint {
	byTime := func(p movedPoint, at time.Duration) int { return cmp.Compare(p.at, at) }
	first, _ := slices.BinarySearchFunc(points, within.from, byTime)
	end, _ := slices.BinarySearchFunc(points, within.to, byTime)
	return points[first:end]
}

// movedSeries is a series in Quorate, with its origin. Each check returns its first finding.
type movedSeries struct {
	scrapedSeries
	scrapers []scraper
	points   []movedPoint
	values   []movedPoint // the points without the staleness markers
}

// checkCoverage checks that there is a point near each successful scrape of each server.
func (m movedSeries) checkCoverage(within stretch) error {
	for _, s := range m.scrapers {
		for sample := range s.samples(m.target, within) {
			near := max(resolutionAt(sample.at), scrapeEvery) + maxJitter + time.Millisecond
			if !sample.stale && len(pointsIn(m.values, stretch{sample.at - near, sample.at + near})) == 0 {
				return fmt.Errorf("no point within %v of the scrape of server %q at %s", near, s.replica, dayAndTime(sample.at))
			}
		}
	}
	return nil
}

// checkRaw checks that the raw days have the samples of the first server to the bit, and besides
// them only samples of the second server in the first one's gaps.
func (m movedSeries) checkRaw(within stretch) error {
	within.from = max(within.from, rawFrom)
	unexplained := map[time.Duration]movedPoint{}
	for _, p := range m.points {
		if p.at >= rawFrom {
			unexplained[p.at] = p
		}
	}
	firstHas := map[time.Duration]bool{} // by the start of the minute
	for i, s := range m.scrapers {
		for sample := range s.samples(m.target, within) {
			p, moved := unexplained[sample.at]
			delete(unexplained, sample.at)
			minute := sample.at.Truncate(scrapeEvery)
			optional := i > 0 || len(m.scrapers) > 1 && sample.stale // see checkEnds
			switch {
			case !moved && !optional:
				return fmt.Errorf("the sample at %s is missing", dayAndTime(sample.at))
			case moved && !m.equals(p, sample):
				return fmt.Errorf("the sample at %s has the wrong value %v %v", dayAndTime(p.at), p.v, p.h)
			case moved && i > 0 && firstHas[minute] && firstHas[minute+scrapeEvery]:
				return fmt.Errorf("the second server's sample at %s fills no gap", dayAndTime(p.at))
			case i == 0:
				firstHas[minute] = !sample.stale
			}
		}
	}
	for _, p := range unexplained {
		return fmt.Errorf("no server has the sample %v at %s", p.v, dayAndTime(p.at))
	}
	return nil
}

func (m movedSeries) equals(p movedPoint, sample scrapedSample) bool {
	if p.stale || sample.stale {
		return p.stale == sample.stale
	}
	v, h := m.valueOf(sample)
	if h != nil {
		return h.ToFloat(nil).Equals(p.h)
	}
	return p.h == nil && p.v == v
}

// checkEnds checks that a series of the raw days has a staleness marker of either server when its target goes away.
func (m movedSeries) checkEnds(within stretch) error {
	within.from = max(within.from, rawFrom)
	for sample := range m.scrapers[0].samples(m.target, within) {
		if !sample.stale || m.target.answers(sample.read) {
			continue
		}
		if !slices.ContainsFunc(pointsIn(m.points, stretch{sample.at, sample.at + scrapeEvery}), func(p movedPoint) bool { return p.stale }) {
			return fmt.Errorf("no staleness marker in the minute from %s", dayAndTime(sample.at))
		}
	}
	return nil
}

// checkGauge compares a gauge with its curve. A downsampled point is a mean of the interval before it.
func (m movedSeries) checkGauge(days stretch) error {
	bound := m.scale*maxSlope*(resolutionAt(days.from)+maxDelay).Seconds() + maxRounding
	for _, p := range pointsIn(m.values, days) {
		if want := m.curve(p.at); math.Abs(p.v-want) > bound {
			return fmt.Errorf("%v at %s, want %.0f ± %.0f", p.v, dayAndTime(p.at), want, bound)
		}
	}
	return nil
}

// checkCounter compares each step of a counter, as PromQL counts it, with what has happened in its
// time. A false reset would count everything since the last restart again.
func (m movedSeries) checkCounter(days stretch) error {
	first := len(pointsIn(m.values, stretch{0, days.from}))
	points := m.values[max(first-1, 0) : first+len(pointsIn(m.values, days))] // with the step into these days
	got, from := 0.0, 0
	for i := 1; i < len(points); i++ {
		before, p := points[from], points[i]
		if got += p.v; p.v >= points[i-1].v {
			got -= points[i-1].v
		}
		if m.isBesideReset(p.at) {
			continue
		}
		want := m.curve(p.at) - m.curve(before.at)
		less, more := m.stepBounds(before.at, p.at)
		low, high := want-m.scale*maxRate*less.Seconds()-maxRounding, want+m.scale*maxRate*more.Seconds()+maxRounding
		if got < low || got > high {
			return fmt.Errorf("from %.0f at %s to %.0f at %s is an increase of %.0f, want %.0f to %.0f",
				before.v, dayAndTime(before.at), p.v, dayAndTime(p.at), got, low, high)
		}
		got, from = 0, i
	}
	return nil
}

// isBesideReset reports whether a time begins a downsampled interval with a restart, or lies inside it. The importer
// puts the value from before the reset there. It cannot know its time, so only the step over the whole can be right.
func (m movedSeries) isBesideReset(at time.Duration) bool {
	resolution := resolutionAt(at)
	if resolution == 0 {
		return false
	}
	last := (at + time.Millisecond).Truncate(resolution) + resolution - time.Millisecond // where Thanos has its next point
	return m.target.startedAt(last+maxDelay) > last-resolution
}

// stepBounds returns by how much time's worth a counter's step between two points may be too small or too large.
func (m movedSeries) stepBounds(from, to time.Duration) (less, more time.Duration) {
	resolution := resolutionAt(from)
	// A point has the value of the last scrape before it. That is long ago if the scrapes ended within its interval.
	age := maxDelay
	if resolution > 0 {
		age += scrapeEvery + m.target.startup
		if m.scrapesEnd(stretch{from - resolution, to}) {
			age = resolution
		}
	}
	less, more = age, age
	if restart := m.target.startedAt(to + maxDelay); restart > from-resolution {
		// Nobody knows what was counted between the last scrape and the restart.
		less += scrapeEvery
		if to-from > resolution+scrapeEvery {
			less += max(0, restart-from)
		}
	}
	// From a histogram's reset to the end of its chunk, the points are means. They lag by half an interval, and the
	// rest of the time before the reset is lost.
	const maxChunkPoints = 200
	if m.native && m.target.restartEvery > 0 && m.target.startedAt(to) > from-maxChunkPoints*resolution {
		less, more = less+2*resolution, more+resolution
	}
	return less, more
}

// scrapesEnd reports whether an outage or the end of the target begins within a stretch.
func (m movedSeries) scrapesEnd(within stretch) bool {
	for _, s := range m.scrapers {
		if slices.ContainsFunc(slices.Concat(s.down, s.cutOff), func(o stretch) bool { return within.has(o.from) }) {
			return true
		}
	}
	return within.has(m.target.life.to)
}
