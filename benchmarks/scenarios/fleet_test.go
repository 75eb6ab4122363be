package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTheFleetAnswersAllPanelsAndAnEmptyOneIsAnError(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	l := newServerLab(t, &out)
	f := fleet{Systems: []string{"quorate"}, Pods: 160, Hours: 1, Ranges: []int{1}, MemoryBytes: "1GiB", Times: 1}
	require.NoError(t, f.run(t.Context(), l))
	panels, variables, err := f.queries()
	require.NoError(t, err)
	require.Len(t, panels, 16)
	for _, q := range append(panels, variables...) {
		require.Regexp(t, `\n\| `+q.name+` \| [\d.,]+ \|\n`, out.String())
	}
	require.Regexp(t, `\n\| Quorate \| [1-9][\d.,]+ \|\n$`, out.String(), "the peak memory")

	// The second run has the data of the first.
	f.Panels = filepath.Join(t.TempDir(), "panels.txt")
	require.NoError(t, os.WriteFile(f.Panels, []byte("all pods | count(up) == 160\nwrites | last_over_time(ticks_total[2h] offset -1h)\nnothing | up == 2\n"), 0o600))
	require.ErrorContains(t, f.run(t.Context(), l), `panel "nothing": Quorate has no series`)
}

func TestTheFleetAnswersThePanelsOfNativeHistograms(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	f := fleet{Systems: []string{"quorate"}, Native: true, Pods: 160, Hours: 1, Ranges: []int{1}, Times: 1}
	require.NoError(t, f.run(t.Context(), newServerLab(t, &out)))
	require.Contains(t, out.String(), "| heatmap of one namespace |")
}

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
