package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/benchmarks"
)

func TestAShortDayIsSealedArchivedAndRestored(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	l := newServerLab(t, &out)
	d := &dayInTheLife{
		Series: 1000, Hours: 0.025, Night: 30 * time.Second, Nodes: 1, Protocol: "2.0", Interval: 250 * time.Millisecond,
		Churn: 60, Histograms: 1, Hold: 2 * time.Second, Speed: 200_000, Restore: true, Out: filepath.Join(t.TempDir(), "day"),
	}
	result, err := d.measure(t.Context(), l)
	require.NoError(t, err, out.String())

	const dayRounds, leastRounds = 240, 240 + 120 + 8
	rounds := result.found.Total() / 1000
	require.GreaterOrEqual(t, rounds, int64(leastRounds))
	require.Equal(t, benchmarks.Counts{Floats: 980 * rounds, Histograms: 20 * rounds}, result.found)
	const maxResults = 60 // of one evaluation of all rules; a busy machine has time for more evaluations
	ofRules := float64(result.sealed.Samples - 1000*dayRounds)
	t.Logf("the sealed day has %v results of rules, which were evaluated %v times in all", ofRules, result.ruleResults)
	require.GreaterOrEqual(t, ofRules, 0.0, "the sealed day has its rounds")
	require.LessOrEqual(t, ofRules, maxResults*result.ruleResults, "and besides them only results of rules")
	require.Positive(t, result.sealed.Bytes)
	require.GreaterOrEqual(t, result.archivedBytes, result.sealed.Bytes)
	require.Positive(t, result.ruleResults)
	require.Equal(t, result.found, result.restored.found)
	require.Contains(t, out.String(), "| missing | 0 floats, 0 histograms")

	rows, err := readTimeline(filepath.Join(d.Out, dayTimelineFile))
	require.NoError(t, err)
	require.Subset(t, rows.phases, []dayPhase{phaseMidnight, phaseRest})
	require.Positive(t, slices.Min(rows.columns["rss_bytes"]))
	require.True(t, slices.ContainsFunc(rows.columns["fsync_max_ms"], func(ms float64) bool { return ms >= 0 }), "no row has an fsync")

	d.Redraw = true
	require.NoError(t, d.run(t.Context(), l))
	picture, err := os.ReadFile(filepath.Join(d.Out, dayPictureFile))
	require.NoError(t, err)
	require.Contains(t, string(picture), ">midnight</text>")
}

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
