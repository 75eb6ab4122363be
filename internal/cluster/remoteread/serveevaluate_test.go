package remoteread

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/query/kernel"
)

func TestResultsForOtherNodesShareOneBudget(t *testing.T) {
	r := &Server{maxBytes: func() int64 { return 100 }}
	first, releaseFirst := r.servedRoom(0)
	second, releaseSecond := r.servedRoom(0)
	require.NoError(t, first.Take(60))
	require.ErrorIs(t, second.Take(60), kernel.ErrNotTaken)
	require.NoError(t, first.Take(39), "what was refused does not count")
	releaseSecond()
	require.Error(t, second.Take(1), "its request has ended")
	releaseFirst()
	releaseFirst()
	require.Zero(t, r.servedBytes.Load())
}
