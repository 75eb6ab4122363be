package rulememory

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestATenantHoldsNoMoreThanItLeavesFree(t *testing.T) {
	pool := NewPool(64)
	first := pool.Share()
	first.Add(first.Limit())
	require.True(t, first.Fits(0))
	require.False(t, first.Fits(1))
	for _, want := range []int64{16, 8, 4} {
		next := pool.Share()
		require.Equal(t, want, next.Limit())
		next.Add(want)
	}
	require.False(t, first.Fits(0), "the largest tenant yields")
	first.Add(-32)
	require.EqualValues(t, 18, first.Limit())
}
