package main

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestComparisonRejectsUnknownSystems(t *testing.T) {
	c := comparison{Systems: []string{"influx"}, Series: 1, Rounds: 2, DaySeries: 1, DayRounds: 2, Times: 1, FleetPods: 160, ChurnPods: 160, FleetHours: 1, OTLPServices: 1, OTLPRounds: 1}
	require.ErrorContains(t, c.run(t.Context(), &lab{}), `--systems names "influx"`)
}

func TestFiguresHaveThreeSignificantDigits(t *testing.T) {
	for value, want := range map[float64]string{0: "0", 0.95432: "0.954", 12.349: "12.3", 999.6: "1,000", 1043203: "1,040,000"} {
		require.Equal(t, want, figure(value))
	}
}
