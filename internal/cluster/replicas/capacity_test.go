package replicas

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/tsdbshard"
)

func TestAnOverlayCountsABaseThatIsOnlyInTheArchive(t *testing.T) {
	limit, arrived := tsdbshard.Capacity(), false
	c := capacity{limit: limit, readBase: func() (tsdbshard.Fill, bool) { return tsdbshard.Fill{Samples: limit.Samples / 2}, arrived }}
	require.Less(t, c.nearest(tsdbshard.Fill{}).part(), 0.8)
	names := tsdbshard.Fill{NameBytes: limit.NameBytes / 4}
	for _, own := range []tsdbshard.Fill{names, {Entries: limit.Entries / 4}, {Samples: limit.Samples / 2}} {
		l := c.nearest(own)
		require.Equal(t, l.Limit, l.Used, "%+v", own)
	}
	arrived = true
	require.Less(t, c.nearest(names).part(), 0.8)
}

func TestALimitOfNewSeriesDoesNotHideOneOfAllSeries(t *testing.T) {
	c := capacity{limit: tsdbshard.Capacity()}
	require.True(t, c.nearest(tsdbshard.Fill{LabelBytes: c.limit.LabelBytes + 1<<20, Samples: c.limit.Samples}).AllSeries)
}

func BenchmarkNearestLimit(b *testing.B) {
	r := NewOpen(1, nil, new(tsdbshard.Shard), nil)
	b.ReportAllocs()
	for b.Loop() {
		r.NearestLimit()
	}
}
