package deltamark

import (
	"math"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAPinKeepsItsStart(t *testing.T) {
	pinned := Pin(1700000000000, 1700000000001)
	require.Equal(t, int64(-4539626724389459968), pinned) // the example of docs/internals/format/chunk.md
	require.True(t, IsPinned(pinned))
	require.True(t, IsTagged(pinned))
	require.False(t, IsMarked(pinned))
	require.Equal(t, int64(1700000000000), Start(pinned, 1700000000001))
	require.True(t, Agree(pinned, 1700000000000), "a repeated copy may lack the pin")
	require.False(t, Agree(pinned, 1700000000001))
	for _, start := range []int64{0, -5, 10, 11, Mark(5, 1), Pin(5, 10)} {
		require.Equal(t, start, Pin(start, 10))
	}
	require.False(t, IsTagged(pinTag<<tagShift-1) || IsTagged((tag+1)<<tagShift))
}

func TestProtocol52ARuleHidesOnlyPlainStarts(t *testing.T) {
	for until, want := range map[int64]int64{math.MinInt64: 0, 10: 0, 11: 5, math.MaxInt64: 5} {
		rule := PlainUntil(until)
		require.Equal(t, want, rule.Of(5, 10))
		require.Equal(t, int64(5), rule.Of(Pin(5, 10), 10))
		require.Equal(t, Mark(5, 1), rule.Of(Mark(5, 1), 10))
	}
}

func TestWhatAWriteKeepsOfMarksAndPins(t *testing.T) {
	marked, pinned := Mark(5, 1), Pin(5, 10)
	for intake, want := range map[Intake][]int64{
		AllPlain: {5, 5, 5}, KeepMarks: {marked, 5, 5}, KeepPins: {marked, pinned, 5}, PinPlain: {marked, pinned, pinned},
	} {
		require.Equal(t, want, []int64{intake.Stored(marked, 10), intake.Stored(pinned, 10), intake.Stored(5, 10)})
	}
}
