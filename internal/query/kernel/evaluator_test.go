package kernel

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// wholeRow writes the value of a series at each step.
func wholeRow(t *testing.T, plan *Plan, c *Columns, to []float64) Samples {
	t.Helper()
	for i := range to {
		to[i] = Missing()
	}
	first, row, samples := NewEvaluator(t.Context(), plan).Row(c)
	copy(to[first:], row)
	return samples
}

func TestARowHasOnlyTheStepsOfALife(t *testing.T) {
	e := NewEvaluator(t.Context(), &Plan{End: 400_000, Step: 10, Window: 50})
	first, row, _ := e.Row(&Columns{Times: []int64{1001, 1020, 1035}, Values: []float64{1, 2, Missing()}})
	require.Equal(t, 101, first)
	require.Equal(t, []float64{1, 2, 2}, row)
	require.Less(t, cap(e.row), 100)
}
