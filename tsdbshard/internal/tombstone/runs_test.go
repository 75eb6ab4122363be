package tombstone

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestRunsHaveTheRefsThatWereAdded(t *testing.T) {
	var runs Runs
	has := map[uint32]bool{}
	for _, ref := range []uint32{0, 1, 2, 7, 9, 10, 4000} {
		runs = runs.Add(ref)
		has[ref] = true
	}
	require.Equal(t, Runs{{0, 3}, {7, 8}, {9, 11}, {4000, 4001}}, runs)
	require.Equal(t, 7, runs.Count())
	for ref := range uint32(4100) {
		require.Equal(t, has[ref], runs.has(ref), "ref %d", ref)
	}
	require.Equal(t, Runs{{0, 3}, {7, 8}, {9, 10}}, runs.Below(10))
	require.Equal(t, Runs{{0, 3}, {7, 8}}, runs.Below(9))
	require.Equal(t, runs, runs.Below(5000))
	require.Empty(t, runs.Below(0))
}
