package deltamark

import (
	"math"
	"testing"

	"github.com/stretchr/testify/require"
)

const someTime = 1_700_000_000_000

func TestAMarkKeepsItsStartAndItsSender(t *testing.T) {
	for _, start := range []int64{1, someTime, timeMask} {
		for _, sender := range []Sender{UnknownSender, SenderOf(0), SenderOf(maxSender - 1), SenderOf(math.MaxUint64)} {
			stored := Mark(start, sender)
			require.True(t, IsMarked(stored))
			require.Equal(t, start, Start(stored, math.MaxInt64))
			require.Equal(t, sender, senderOf(stored))
		}
	}
	require.Equal(t, int64(-86_260_930_222_080), Mark(someTime, 3), "the example of docs/format/chunk.md")
	require.Equal(t, int64(9), Start(Mark(20, 1), 10))
}

func TestRealStartsAreNoMarks(t *testing.T) {
	for _, start := range []int64{0, -1, -someTime, someTime, someTime * 1e6, math.MinInt64, math.MaxInt64} {
		require.False(t, IsMarked(start), start)
		require.Equal(t, start, Start(start, 10))
		require.Equal(t, start, Resolve(1, 5, start, 10))
	}
	require.Zero(t, Mark(0, 1))
}

func TestWhichStartsAreThoseOfOneSample(t *testing.T) {
	for name, c := range map[string]struct {
		a, b       int64
		agree, two bool
	}{
		"equal":                   {10, 10, true, false},
		"different":               {10, 11, false, false},
		"remote write 1.0":        {Mark(10, 1), 0, true, false},
		"a repeated request":      {Mark(10, 1), Mark(10, 1), true, false},
		"another delta":           {Mark(10, 1), Mark(11, 1), false, false},
		"another sender":          {Mark(10, 1), Mark(10, 2), true, true},
		"a copy by JSON lines":    {Mark(10, 1), Mark(10, UnknownSender), true, false},
		"a copy without the mark": {Mark(10, 1), 10, true, false},
		"a resolved copy":         {Mark(10, 1), 15, true, false},
		"an earlier start":        {Mark(10, 1), 9, false, false},
	} {
		t.Run(name, func(t *testing.T) {
			require.Equal(t, [2]bool{c.agree, c.agree}, [2]bool{Agree(c.a, c.b), Agree(c.b, c.a)})
			require.Equal(t, [2]bool{c.two, c.two}, [2]bool{OfTwoSenders(c.a, c.b), OfTwoSenders(c.b, c.a)})
		})
	}
}
