package blockmerge

import (
	"log/slog"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/testing/testblocks"
	"github.com/quorate/quorate/internal/transfer/tsdbblock"
)

func TestSeriesThatAnExternalLabelWouldJoinStayApart(t *testing.T) {
	dir := t.TempDir()
	early, late, whole := scrapes(midnight, midnight+hour), scrapes(midnight+hour, midnight+2*hour), scrapes(midnight+second, midnight+2*hour)
	testblocks.Block{External: map[string]string{"cluster": "eu"}, Series: []testblocks.Series{
		testblocks.Floats(whole, "__name__", "alone", "cluster", "db-1"),
		testblocks.Floats(early, "__name__", "renamed", "cluster", "db-1"),
		testblocks.Floats(late, "__name__", "renamed", "cluster", "db-2"),
		testblocks.Floats(whole, "__name__", "rivals"),
		testblocks.Floats(early, "__name__", "rivals", "cluster", "db-1"),
		testblocks.Floats(late, "__name__", "rivals", "cluster", "eu"),
	}}.Write(t, dir)
	require.Equal(t, map[string][]point{
		`{__name__="alone", cluster="eu"}`:                           whole,
		`{__name__="renamed", cluster="eu"}`:                         slices.Concat(early, late),
		`{__name__="rivals", cluster="eu"}`:                          whole,
		`{__name__="rivals", cluster="eu", exported_cluster="db-1"}`: early,
		`{__name__="rivals", cluster="eu", exported_cluster="eu"}`:   late,
	}, readPlan(t, planOf(t, dir, Options{})))
}

// planOfCounters writes each list of points as a block of the same counter, in directories of their own or in one.
func planOfCounters(t *testing.T, apart bool, lists ...[]point) *Plan {
	t.Helper()
	var blocks []*tsdbblock.Block
	dir := t.TempDir()
	for _, points := range lists {
		if apart {
			dir = t.TempDir()
		}
		written := testblocks.Block{Series: []testblocks.Series{testblocks.Floats(points, "__name__", "a_total")}}.Write(t, dir)
		listed, err := tsdbblock.ListDirectory(t.Context(), written, "", slog.New(slog.DiscardHandler))
		require.NoError(t, err)
		blocks = append(blocks, listed...)
	}
	plan, err := NewPlan(t.Context(), blocks, &Options{Span: Span{0, 2 * midnight}})
	require.NoError(t, err)
	return plan
}

func TestTheBlocksOfAPairWithoutReplicaLabelsDoNotMix(t *testing.T) {
	const name = `{__name__="a_total"}`
	first := scrapes(midnight, midnight+hour)
	for _, apart := range []bool{false, true} {
		got := readPlan(t, planOfCounters(t, apart, first, scrapes(midnight+7*second, midnight+2*hour)))
		require.Equal(t, slices.Concat(first, scrapes(midnight+hour+7*second, midnight+2*hour)), got[name])
	}
	halves := scrapes(midnight+30*second, midnight+hour)
	require.Len(t, readPlan(t, planOfCounters(t, false, first, halves))[name], 120)
	require.Equal(t, first, readPlan(t, planOfCounters(t, true, first, halves))[name])
}

func TestTwoValuesOfOneTimeAreCounted(t *testing.T) {
	first, corrected := scrapes(midnight, midnight+hour), scrapes(midnight+minute, midnight+hour)
	corrected[4].V++
	r := planOfCounters(t, false, first, corrected).Parts[0].Reader(tsdbblock.OpenInPlace)
	var got []Series
	require.NoError(t, r.Each(t.Context(), 0, func(s *Series) error {
		got = append(got, Series{Duplicates: s.Duplicates, Conflicts: s.Conflicts, ConflictTime: s.ConflictTime})
		return nil
	}))
	require.NoError(t, r.Close())
	require.Equal(t, []Series{{Duplicates: 59, Conflicts: 1, ConflictTime: corrected[4].T}}, got)
}
