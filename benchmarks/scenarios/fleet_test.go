package main

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestRatiosAreThoseToTheLastSystem(t *testing.T) {
	var out strings.Builder
	table := newRatioTable(&lab{out: &out}, "panel", lineup{{system: system{title: "A"}}, {system: system{title: "B"}}})
	table.add("fast", []float64{1, 8})
	table.add("slow", []float64{4, 2})
	table.end()
	require.Equal(t, `
| panel | A: ms | B: ms | A: times as fast |
|---|---|---|---|
| fast | 1 | 8 | 8 |
| slow | 4 | 2 | 0.5 |
| **geometric mean** | 2 | 4 | 2 |
| **least ratio** |  |  | 0.5 |
`, out.String())
}

func TestTheNightMovesAndKeepsItsMidnight(t *testing.T) {
	midnight := time.Date(2026, 3, 2, 0, 0, 0, 0, time.UTC)
	for after, want := range map[time.Duration]time.Time{0: midnight.Add(-day), fleetSlice: midnight, day - fleetSlice: midnight} {
		ranges, err := parseRanges([]string{"night"}, 25, midnight.Add(after))
		require.NoError(t, err)
		for turn := range 100 {
			r := ranges[0].inTurn(turn, 100)
			require.True(t, r.start().Before(want) && r.end.After(want), "%v until %v", r, r.end)
			require.NotEqual(t, r, ranges[0].inTurn(turn+1, 100))
		}
		require.Equal(t, ranges[0], ranges[0].inTurn(4, 5), "the last turn has the range itself")
	}
	for _, wrong := range [][]string{nil, {"0"}, {"26"}, {"noon"}} {
		_, err := parseRanges(wrong, 25, midnight)
		require.ErrorContains(t, err, "--ranges")
	}
}

func TestVariantsOfPanelsShareNoSelector(t *testing.T) {
	variants, err := variantsOf([]fleetQuery{{"a", `rate(a{job="x"}[$w]) / b`}, {"c", "c"}}, fleetRange{hours: 1}, 3)
	require.NoError(t, err)
	require.Equal(t, []fleetQuery{
		{"a", `rate(a{job="x",pod!~"app-32-.*"}[4m]) / b{pod!~"app-32-.*"}`},
		{"c", `c{pod!~"app-33-.*"}`},
		{"a", `rate(a{job="x",pod!~"app-34-.*"}[4m]) / b{pod!~"app-34-.*"}`},
	}, variants)
}
