package checksum

import (
	"math"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/tsdbshard/chunk"
)

func TestPlainFloatsAreHashedAsAnySample(t *testing.T) {
	const dayStart = 1_800_000_000_000
	times := []int64{0, -1, math.MinInt64, math.MaxInt64}
	for shift := range 63 {
		times = append(times, 1<<shift-1, 1<<shift, 0x5a5a5a5a5a5a5a5a>>shift)
	}
	for _, at := range times {
		for _, start := range []int64{0, 7, at} {
			var floats chunk.Columns
			want := []byte("before")
			ascending := []int64{at, at, at, dayStart, dayStart + 1, dayStart + 200, dayStart + 30_000, dayStart + 4e6, dayStart + 5e9}
			slices.Sort(ascending)
			for i, time := range ascending {
				s := chunk.Sample{T: time, ST: start * int64(i%2), V: 0.1 * float64(i)}
				floats.Add(s.T, s.ST, s.V)
				want = appendSample(want, &s)
			}
			require.Equal(t, want, appendFloats([]byte("before"), &floats, 0, len(ascending)), "time %d", at)
		}
	}
}
