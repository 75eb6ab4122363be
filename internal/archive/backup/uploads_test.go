package backup

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestNodesForgetTheirUploadsUnlessTheClockHasGoneForward(t *testing.T) {
	var u uploads
	var generations []uint64
	for _, start := range []int64{100, 200, 200, 50, 60, 300} {
		u.begin(start)
		generations = append(generations, u.generation)
	}
	require.Equal(t, []uint64{0, 0, 1, 2, 2, 2}, generations)
}
