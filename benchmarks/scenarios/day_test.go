package main

import (
	"os"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/benchmarks"
)

func TestADayFailsUnlessAllIsWell(t *testing.T) {
	all := benchmarks.Counts{Floats: 98, Histograms: 2}
	require.NoError(t, (&dayResult{acknowledged: all, found: all, ruleResults: 1}).check())
	require.ErrorContains(t, (&dayResult{acknowledged: all, found: all}).check(), "no result")
	require.ErrorIs(t, (&dayResult{acknowledged: all, found: benchmarks.Counts{Floats: 99, Histograms: 1}}).check(), benchmarks.ErrReadBack)
	require.ErrorIs(t, (&dayResult{acknowledged: all, found: all, restored: &dayRestore{}}).check(), benchmarks.ErrReadBack)
	require.ErrorIs(t, (&dayResult{failures: 1, firstFailure: os.ErrClosed}).check(), os.ErrClosed)
	require.Error(t, (&dayResult{ruleFailures: 1, ruleResults: 1}).check())
}

func TestTheDayIsOneBucketThatEndsWhenItsSamplesAreSent(t *testing.T) {
	d := dayInTheLife{Series: 1_000_000, Hours: 26, Night: 2 * time.Hour, Nodes: 1, Interval: 15 * time.Second, Hold: 4 * time.Minute, Speed: 1e6}
	for hour := range 48 {
		now := time.Date(2026, 3, 20, hour, 7, 11, 0, time.UTC)
		p, err := d.planAt(now)
		require.NoError(t, err)
		require.Zero(t, p.midnight.UnixMilli()%p.span.Milliseconds())
		require.Equal(t, day, p.midnight.Sub(p.start))
		require.GreaterOrEqual(t, p.span, day)
		require.Less(t, p.span, day+time.Hour)
		require.WithinDuration(t, now.Add(5760*time.Second+150*time.Second), p.midnight, time.Second)
	}
	for name, spoil := range map[string]func(*dayInTheLife){
		"a hold of one round":     func(d *dayInTheLife) { d.Hold = d.Interval },
		"a night without room":    func(d *dayInTheLife) { d.Night = d.Hold },
		"a night without a day":   func(d *dayInTheLife) { d.Hours = 2 },
		"no faster than the rate": func(d *dayInTheLife) { d.Speed = 67_000 },
	} {
		spoiled := d
		spoil(&spoiled)
		_, err := spoiled.planAt(time.Now())
		require.Error(t, err, name)
	}
}

func TestRulesReadBehindAndAheadOfTheClock(t *testing.T) {
	d := dayInTheLife{Interval: 15 * time.Second}
	require.Contains(t, d.rules(time.Minute), "query_offset: 60000ms")
	require.Contains(t, d.rules(time.Minute), "rate(http_requests_total[5m])")
	require.Contains(t, d.rules(-time.Minute), "query_offset: 0ms")
	require.Contains(t, d.rules(-time.Minute), "rate(http_requests_total[5m] offset -60000ms)")
}

func TestOneBadMinuteIsNotHiddenByGoodOnes(t *testing.T) {
	hold := func(slow ...int) (writes []pacedWrite) {
		for i := range 1001 { // 200 a minute, and one in a sixth minute
			w := pacedWrite{end: time.Unix(0, 0).Add(time.Duration(i) * 300 * time.Millisecond), latency: 1, delay: 2}
			if slices.Contains(slow, i) {
				w.latency, w.delay = 50, 70
			}
			writes = append(writes, w)
		}
		return writes
	}
	latency, delay := worstMinute([][]pacedWrite{hold(), nil, hold(410, 420, 430)})
	require.Equal(t, []time.Duration{50, 70}, []time.Duration{latency, delay})
	latency, _ = worstMinute([][]pacedWrite{hold(10, 210, 410, 1000)})
	require.Equal(t, time.Duration(1), latency)
}
