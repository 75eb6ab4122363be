package timeorder

import (
	"math"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

func TestTheOrderOfTimesKeepsTheFirstOfEach(t *testing.T) {
	var o Order
	anyTime := rapid.OneOf(rapid.Int64Range(-20, 20), rapid.SampledFrom([]int64{math.MinInt64, math.MaxInt64}))
	rapid.Check(t, func(t *rapid.T) {
		times := rapid.SliceOfN(anyTime, 1, 100).Draw(t, "times")
		var rows, want []int
		for i := range times {
			rows = append(rows, i)
		}
		sorted := slices.Compact(slices.Sorted(slices.Values(times)))
		for _, at := range sorted {
			want = append(want, slices.Index(times, at))
		}
		o.Set(times)
		require.Equal(t, sorted, o.Sorted)
		require.Equal(t, want, AppendRanges(nil, rows, o.Ranges))
	})
}
