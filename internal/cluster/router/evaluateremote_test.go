package router

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/query/kernel"
)

func TestResultsForOtherNodesShareOneBudgetInWhichRowsCount(t *testing.T) {
	r := new(Router)
	r.remoteBytes.Store(100 * (servedRowBytes + servedStepBytes))
	first, releaseFirst := r.servedRoom(0)
	second, releaseSecond := r.servedRoom(0)
	require.NoError(t, first.Take(60, 1))
	require.ErrorIs(t, second.Take(60, 1), kernel.ErrNotTaken)
	require.NoError(t, first.Take(39, 1), "what was refused does not count")
	releaseSecond()
	require.Error(t, second.Take(1, 1), "its request has ended")
	releaseFirst()
	releaseFirst()
	require.Zero(t, r.servedBytes.Load())
}
