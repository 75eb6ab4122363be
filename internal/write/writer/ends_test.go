package writer_test

import (
	"errors"
	"math"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate"
	. "github.com/quorate/quorate/internal/testing/testrig"
	"github.com/quorate/quorate/internal/testing/testwait"
)

// endsBy asks a node for the ends of some series from mint to maxt. It returns nil if the node cannot tell.
func endsBy(t *testing.T, r *Rig, by *Node, s *Sent, mint, maxt int64) (times []int64) {
	t.Helper()
	ends, ok := by.SeriesEnds(t.Context(), r.Tenant, s.Request().Series, s, mint, maxt)
	require.Equal(t, ok, ends != nil)
	for _, end := range ends {
		times = append(times, end.Time)
	}
	return times
}

func TestEndsAreTheNewestSamplesOfAllBucketsInTheRange(t *testing.T) {
	const n = 2500
	r := NewRig(t)
	r.MustWrite(t, ManySeries(n-1, At(0)-Hour)...)
	r.MustWrite(t, ManySeries(n/2, At(0))...)
	r.MustWrite(t, ManySeries(n/2, At(-1))...)
	want := slices.Concat(slices.Repeat([]int64{At(0)}, n/2), slices.Repeat([]int64{At(0) - Hour}, n/2-1), []int64{math.MinInt64})
	require.Equal(t, want, endsBy(t, r, r.Node, &Sent{Metrics: ManySeries(n, 0)}, At(0)-Hour, At(0)))

	cached := &Sent{Metrics: ManySeries(n/2, 0)}
	require.Equal(t, want[:n/2], endsBy(t, r, r.Node, cached, At(0), At(0)))
	require.Zero(t, cached.Parsed)

	r.SetWriteTimeout(testwait.Deadline) // a writer with an empty cache
	require.Equal(t, want[:n/2], endsBy(t, r, r.Node, cached, At(0), At(0)))
}

func TestAnEndCoversWhatADeleteHasLeft(t *testing.T) {
	r := NewRig(t)
	s := r.MustWrite(t, ManySeries(1, At(10))...)
	r.MustWrite(t, ManySeries(1, At(20))...)
	r.MustDelete(t, At(20), At(20), Named("m"))
	require.GreaterOrEqual(t, endsBy(t, r, r.Node, s, At(0), At(30))[0], At(10))
	r.MustWrite(t, ManySeries(1, At(5))...) // the set takes it for the newest
	require.GreaterOrEqual(t, endsBy(t, r, r.Node, s, At(0), At(30))[0], At(10))
}

func TestAnEndHasTheNewestValueUnlessADeleteMayHaveLeftALaterOne(t *testing.T) {
	r := NewRig(t)
	s := r.MustWrite(t, ManySeries(1, At(10))...)
	valueAtTheEnd := func() float64 {
		ends, ok := r.SeriesEnds(t.Context(), r.Tenant, s.Request().Series, s, At(0), At(30))
		require.True(t, ok)
		return ends[0].Value
	}
	require.InDelta(t, s.Request().Values[0], valueAtTheEnd(), 0)
	r.MustWrite(t, ManySeries(1, At(20))...)
	r.MustDelete(t, At(20), At(20), Named("m"))
	r.MustWrite(t, ManySeries(1, At(5))...)
	require.True(t, math.IsNaN(valueAtTheEnd()))
}

func TestEndsOfSeriesWithoutLabels(t *testing.T) {
	r := NewRig(t)
	s := &Sent{Metrics: ManySeries(1, 0), Broken: map[int]error{0: errors.New("no name")}}
	require.Equal(t, []int64{math.MinInt64}, endsBy(t, r, r.Node, s, At(0), At(0)))
	s.Broken[0] = quorate.Errorf(quorate.Unavailable, "no memory")
	require.Nil(t, endsBy(t, r, r.Node, s, At(0), At(0)))
}

func TestEndsAreUnknownUnlessAllSetsAreOpenHere(t *testing.T) {
	r := NewRigOf(t, 2)
	require.Nil(t, endsBy(t, r, r.Node, r.MustWrite(t, ManySeries(10, At(0))...), At(0), At(0)), "on other nodes")

	r = NewRig(t)
	r.Keep(t)
	old := At(0) - Hour
	s := r.MustWrite(t, ManySeries(10, old)...)
	r.Seal(t, old)
	require.Nil(t, endsBy(t, r, r.Node, s, old, At(0)), "sealed")
	r.MustWrite(t, ManySeries(10, old-1)...)
	require.Nil(t, endsBy(t, r, r.Node, s, old, At(0)), "under an overlay")
}

func TestARefOfLostEntriesGivesNoEnd(t *testing.T) {
	r := NewRig(t)
	all := ManySeries(40, At(10))
	s := r.MustWrite(t, all[:20]...)
	r.RollBack(t)
	require.Nil(t, endsBy(t, r, r.Node, s, At(0), At(10)))
}

func TestEachMemberKnowsTheEndsOfAcknowledgedWrites(t *testing.T) {
	r := NewReplicatedRig(t)
	for i, node := range r.Nodes {
		at := r.Start + int64(i)
		s := &Sent{Metrics: ManySeries(20, at)}
		require.NoError(t, r.WriteBy(r.Homes[r.Nodes[0]], s.Metrics...))
		var ends []int64
		testwait.For(t, "a confirmation", func() bool {
			ends = endsBy(t, r.Rig, r.Homes[node], s, r.Start, at)
			return ends != nil
		})
		require.Equal(t, slices.Repeat([]int64{at}, 20), ends)
	}
}
