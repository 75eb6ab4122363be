package serieslimit

import (
	"errors"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/wire"
)

// Limits are a tenant's limits of active series. 0 means none.
type Limits struct {
	// Series is the maximum in the whole cluster.
	Series int
	// PerMetric is the maximum of series with the same metric name in the whole cluster.
	PerMetric int
	// Sets is the number of sets that share the limits.
	Sets int
}

// perMetric returns the maximum of series of a metric in one set. Series are spread by
// their hash, so that the sets have about equally many. The part has room for five times the
// standard deviation, so that no set refuses series of a metric below its limit.
func (l Limits) perMetric() int {
	sets := float64(max(l.Sets, 1))
	mean := float64(l.PerMetric) / sets
	return int(math.Ceil(mean + 5*math.Sqrt(mean*(1-1/sets))))
}

// metrics counts the active series of metrics whose number is limited. Nobody lends shares
// of these limits: there may be too many metrics for that.
type metrics struct {
	mu     sync.Mutex
	counts map[metricKey]*metricCount
	// sweepAt is the number of counts at which unused ones are forgotten next.
	sweepAt int
}

type metricKey struct {
	accountKey
	name string
}

// metricCount bounds the number of a metric's active series. Between two counts, series end
// and writes are under way, so that it is known exactly only after a count without writes.
type metricCount struct {
	least, most int
	// writing are those whose write is under way.
	writing  int
	counting bool
	used     time.Time
	// fullUntil is the time until which a full metric is not counted again.
	fullUntil time.Time
}

// errCounting asks the sender to come again when the writes under way have ended.
var errCounting = errors.New("a metric near its limit is being counted or written")

// admit returns the definitions, of those that are no series yet, for which their metrics
// have no room. If there is none, done must be called when the series are written, or not.
func (m *metrics) admit(key accountKey, shard Shard, limit int, definitions [][]byte, unknown []int, now time.Time) (excess []int, done func(written bool), err error) {
	byName := make(map[string][]int)
	for _, i := range unknown {
		name := string(metricName(definitions[i]))
		byName[name] = append(byName[name], i)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	counts := make(map[*metricCount]int, len(byName))
	for name, series := range byName {
		of := metricKey{key, name}
		c := m.of(of, now)
		if c.most+len(series) > limit && (c.least+len(series) <= limit || !now.Before(c.fullUntil)) {
			if c.counting {
				err = errCounting
				continue
			}
			m.count(c, shard, of, now)
		}
		if room := max(limit-c.least, 0); room < len(series) {
			excess = append(excess, series[room:]...)
			c.fullUntil = now.Add(fullFor)
		} else if c.most+len(series) > limit {
			err = errCounting
		}
		counts[c] = len(series)
	}
	if excess != nil || err != nil {
		slices.Sort(excess)
		return excess, nil, err
	}
	for c, n := range counts {
		c.most += n
		c.writing += n
	}
	return nil, func(written bool) {
		m.mu.Lock()
		defer m.mu.Unlock()
		for c, n := range counts {
			if c.writing -= n; !written {
				c.most -= n
			}
		}
	}, nil
}

func (m *metrics) of(key metricKey, now time.Time) *metricCount {
	c := m.counts[key]
	if c == nil {
		if m.counts == nil {
			m.counts, m.sweepAt = make(map[metricKey]*metricCount), fewAccounts
		}
		if len(m.counts) >= m.sweepAt {
			maps.DeleteFunc(m.counts, func(_ metricKey, c *metricCount) bool { return c.writing == 0 && now.Sub(c.used) > unusedFor })
			m.sweepAt = max(2*len(m.counts), fewAccounts)
		}
		c = &metricCount{most: math.MaxInt / 2}
		m.counts[key] = c
	}
	c.used = now
	return c
}

// count counts the series of a metric. It releases mu meanwhile.
func (m *metrics) count(c *metricCount, shard Shard, key metricKey, now time.Time) {
	at := now.UnixMilli()
	if !shard.Bounds().Range.Contains(at) {
		at = math.MinInt64 // no series of another time is active, and yet they must not grow without a bound
	}
	writing, most := c.writing, c.most
	c.counting = true
	m.mu.Unlock()
	n := shard.SeriesOfMetric(key.tenant, key.name, at)
	m.mu.Lock()
	c.counting = false
	// It is not known whether n has the series whose write was under way, or has begun since.
	c.least, c.most = n, n+writing+max(c.most-most, 0)
}

// metricName returns the metric name in canonical labels. It is empty if there is none.
func metricName(canonical []byte) []byte {
	for it := wire.IterLabels(canonical); it.Next(); {
		if string(it.Name()) == "__name__" {
			return it.Value()
		}
	}
	return nil
}
