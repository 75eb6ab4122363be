package router

import (
	"math"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/query/kernel"
)

// pinnedBuckets returns two shards for each time range.
func pinnedBuckets(oldest int64, times ...quorate.TimeRange) *pinned {
	p := &pinned{}
	for i, r := range times {
		s := pinnedShard{base: &remoteLayer{}, bucket: quorate.BucketID(i + 1), oldest: oldest, times: r}
		p.shards = append(p.shards, s, s)
	}
	return p
}

func TestStepsAreEvaluatedWhereTheirWindowLies(t *testing.T) {
	days := []quorate.TimeRange{{Start: 0, End: 100}, {Start: 100, End: 200}, {Start: 200, End: 300}}
	plan := &kernel.Plan{Start: 0, End: 400, Step: 10, Window: 20}
	own, spanning := divideSteps(plan, pinnedBuckets(math.MinInt64, days...).segments())
	require.Equal(t, []stepRun{{0, 10}, {12, 20}, {22, 32}}, own)
	require.Equal(t, []stepRun{{10, 12}, {20, 22}}, runsOf(spanning))

	own, spanning = divideSteps(plan, pinnedBuckets(150, days...).segments())
	require.Equal(t, []stepRun{{15, 20}, {22, 32}}, own, "with samples hidden")
	require.Equal(t, []int{20, 21}, spanning)

	own, spanning = divideSteps(plan, nil)
	require.Empty(t, own)
	require.Empty(t, spanning)
}

func TestOnlyTheTimeInWhichBucketsOverlapIsReadFromAllOfThem(t *testing.T) {
	type found struct {
		kernel.Slice
		shards, parts int
	}
	var got []found
	p := pinnedBuckets(math.MinInt64, quorate.TimeRange{Start: 0, End: 130}, quorate.TimeRange{Start: 100, End: 110},
		quorate.TimeRange{Start: 110, End: 200}, quorate.TimeRange{Start: 300, End: 400})
	for _, s := range p.segments() {
		got = append(got, found{s.Slice, len(s.shards), len(s.parts())})
	}
	require.Equal(t, []found{
		{kernel.Slice{After: -1, UpTo: 99}, 2, 2}, {kernel.Slice{After: 99, UpTo: 109}, 4, 1}, {kernel.Slice{After: 109, UpTo: 129}, 4, 1},
		{kernel.Slice{After: 129, UpTo: 199}, 2, 2}, {kernel.Slice{After: 299, UpTo: 399}, 2, 2},
	}, got)
}

func BenchmarkDivideSteps(b *testing.B) {
	days := make([]quorate.TimeRange, 400)
	for i := range days {
		days[i] = quorate.TimeRange{Start: int64(i) * 86_400_000, End: int64(i+1) * 86_400_000}
	}
	p := pinnedBuckets(math.MinInt64, days...)
	plan := &kernel.Plan{End: 400 * 86_400_000, Step: 400 * 86_400_000 / 11_000, Window: 300_000}
	for b.Loop() {
		divideSteps(plan, p.segments())
	}
}
