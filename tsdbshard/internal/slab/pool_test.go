package slab

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestRoomGivesOutWhatNoViewCanSee(t *testing.T) {
	var r Pool
	first, size := r.Take(17)
	require.Equal(t, 2*roomUnit, size)
	second, _ := r.Take(32)
	r.Retire(first, size, 5)
	r.Retire(second, size, 7)
	r.Reclaim(5)
	third, _ := r.Take(20)
	require.NotContains(t, []Pos{first, second}, third, "a view of epoch 5 may look at it")
	r.Reclaim(7)
	fourth, _ := r.Take(20)
	require.Equal(t, first, fourth)
	r.Reclaim(8)
	record, b := r.TakeExactly(27)
	require.Equal(t, second, record)
	require.Len(t, b, 27)
	r.Give(third, size)
	small, _ := r.Take(16)
	require.NotEqual(t, third, small, "of another size")
	again, _ := r.Take(32)
	require.Equal(t, third, again)
}
