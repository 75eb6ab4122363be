package main

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestComparisonMeasuresQuorateAndNamesWhatIsNotBuilt(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	var out strings.Builder
	l := newServerLab(t, &out)
	c := comparison{
		Systems: []string{"quorate", "prometheus", "victoriametrics-3"}, Builds: builds{Peers: dir, Tools: dir}, Picture: filepath.Join(dir, "compare.svg"),
		Queries: true, Series: 1000, Rounds: 4, DaySeries: 500, DayRounds: 720, Times: 1, FleetPods: 160, ChurnPods: 160, FleetHours: 1,
		OTLPServices: 2, OTLPRounds: 1,
	}
	require.NoError(t, c.run(t.Context(), l))

	cells := map[string]string{}
	for line := range strings.Lines(out.String()) {
		if row := strings.Split(line, "|"); len(row) > 1 {
			require.Len(t, row, 4, "a name and one system: %s", line)
			cells[strings.TrimSpace(row[1])] = strings.TrimSpace(row[2])
		}
	}
	require.Equal(t, "Quorate", cells[""])
	require.Equal(t, "yes", cells["fsync before the answer"])
	for _, r := range c.rows() {
		value, err := strconv.ParseFloat(strings.ReplaceAll(cells[r.name], ",", ""), 64)
		require.NoError(t, err, r.name)
		require.Equal(t, r.name != "acknowledged samples missing after it", value > 0, "%s is %v", r.name, value)
	}
	require.Regexp(t, `^[\d.,]+ / [\d.,]+$`, cells["`/series of {job=\"checkout\"}`"])
	require.Contains(t, out.String(), "1,000 series × 4 rounds over 6 connections; 3,000 samples just before the kill; a day of 500 series every 2m0s.")
	require.Contains(t, out.String(), "Prometheus is not built: "+filepath.Join(dir, "prometheus", "build.sh"))
	require.Contains(t, out.String(), "VictoriaMetrics cluster ×3 is not built: ")
	require.Contains(t, out.String(), "- Quorate: `quorate --config.file DIR/quorate.yaml --data.dir DIR/data ")
	picture, err := os.ReadFile(c.Picture)
	require.NoError(t, err)
	require.Contains(t, string(picture), ">"+cells["samples per CPU-second"]+"</text>")

	// A load that was never sent is missing.
	d, err := deployQuorate(t.Context(), l, l.quorate)
	require.NoError(t, err)
	loads := c.loads(time.Now())
	_, err = d.send(t.Context(), loads.steady, 1)
	require.NoError(t, err)
	missing, err := d.missing(t.Context(), loads.steady, loads.beforeKill)
	require.NoError(t, err)
	require.Equal(t, 3000, missing)
}

func TestComparisonRejectsUnknownSystems(t *testing.T) {
	c := comparison{Systems: []string{"influx"}, Series: 1, Rounds: 2, DaySeries: 1, DayRounds: 2, Times: 1, FleetPods: 160, ChurnPods: 160, FleetHours: 1, OTLPServices: 1, OTLPRounds: 1}
	require.ErrorContains(t, c.run(t.Context(), &lab{}), `--systems names "influx"`)
}

func TestFiguresHaveThreeSignificantDigits(t *testing.T) {
	for value, want := range map[float64]string{0: "0", 0.95432: "0.954", 12.349: "12.3", 999.6: "1,000", 1043203: "1,040,000"} {
		require.Equal(t, want, figure(value))
	}
}
