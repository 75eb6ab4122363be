package blockmerge

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/testing/testblocks"
	"github.com/quorate/quorate/internal/transfer/tsdbblock"
)

func block(external map[string]string, series ...testblocks.Series) testblocks.Block {
	return testblocks.Block{External: external, Series: series}
}

func TestReplicasAreJoinedWhereverTheirLabelIs(t *testing.T) {
	first := slices.Concat(scrapes(midnight-hour, midnight-10*minute), scrapes(midnight+10*minute, midnight+hour))
	other := scrapes(midnight-hour+2*second, midnight+hour)
	want := slices.Concat(first[:50], other[50:70], first[50:])
	// Without the label, the shorter series sorts before the longer one, and with it after.
	series := func(points []point, more ...string) []testblocks.Series {
		return []testblocks.Series{
			testblocks.Floats(points, append([]string{"__name__", "a"}, more...)...),
			testblocks.Floats(points, append([]string{"__name__", "a", "job", "x"}, more...)...),
		}
	}
	of := func(replica string) map[string]string { return map[string]string{"replica": replica} }
	for name, blocks := range map[string][]testblocks.Block{
		"on the blocks": {block(of("0"), series(first[:50])...), block(of("0"), series(first[50:])...), block(of("1"), series(other)...)},
		"on the series": {block(nil, slices.Concat(series(first, "replica", "0"), series(other, "replica", "1"))...)},
		"on either":     {block(of("1"), series(other)...), block(nil, series(first, "replica", "0")...)},
		"behind receivers": {
			block(map[string]string{"receiver": "a"}, series(first[:30], "replica", "0")...),
			block(map[string]string{"receiver": "a"}, series(first[30:], "replica", "0")...),
			block(map[string]string{"receiver": "b"}, slices.Concat(series(first, "replica", "0"), series(other, "replica", "1"))...),
		},
	} {
		dir := t.TempDir()
		for _, b := range blocks {
			b.Write(t, dir)
		}
		got := readPlan(t, planOf(t, dir, Options{External: ExternalLabels{Replica: []string{"replica", "receiver"}}}))
		require.Equal(t, map[string][]point{`{__name__="a"}`: want, `{__name__="a", job="x"}`: want}, got, name)
	}
}

func TestASeriesKeepsItsOwnLabelIfItsBlockHasTheReplicas(t *testing.T) {
	dir, points := t.TempDir(), scrapes(midnight, midnight+hour)
	block(map[string]string{"replica": "0"}, testblocks.Floats(points, "replica", "db-1"), testblocks.Floats(points, "replica", "db-2")).Write(t, dir)
	require.Len(t, readPlan(t, planOf(t, dir, Options{External: ExternalLabels{Replica: []string{"replica"}}})), 2)
}

func TestOverlappingBlocksOfOneServerKeepEverySampleOnce(t *testing.T) {
	dir, regular, late := t.TempDir(), scrapes(midnight, midnight+hour), []point{{T: midnight + second, V: 5}}
	block(nil, testblocks.Floats(regular[:40], "__name__", "a")).Write(t, dir)
	block(nil, testblocks.Floats(slices.Concat(late, regular[20:]), "__name__", "a")).Write(t, dir)
	require.Equal(t, slices.Concat(regular[:1], late, regular[1:]), readPlan(t, planOf(t, dir, Options{}))[`{__name__="a"}`])
}

func TestEachTimeIsReadAtItsFinestResolution(t *testing.T) {
	dir, external := t.TempDir(), map[string]string{"cluster": "eu"}
	days := func(from, to int64) []point { return scrapes(midnight+from*Day, midnight+to*Day) }
	write := func(resolution int64, points []point, sources ...string) string {
		return testblocks.Block{External: external, Resolution: resolution, Sources: sources, Series: []testblocks.Series{downsample(points, resolution, "__name__", "a_total")}}.Write(t, dir)
	}
	raw := block(external, testblocks.Floats(days(3, 4), "__name__", "a_total")).Write(t, dir)
	block(external, testblocks.Floats(days(6, 7), "__name__", "a_total")).Write(t, dir)
	gone := []string{"01ARZ3NDEKTSV4RRFFQ69G5FAV", "01ARZ3NDEKTSV4RRFFQ69G5FAW"}
	write(5*minute, days(2, 4), gone[0], raw)
	write(hour, days(2, 4), gone[0], raw)
	write(hour, days(0, 2), gone[1])

	require.Len(t, planOf(t, dir, Options{}).Missed(), 3)
	require.Empty(t, planOf(t, dir, Options{Span: Span{midnight + 4*Day, midnight + 9*Day}}).Missed())
	plan := planOf(t, dir, Options{Downsampled: true})
	require.Empty(t, plan.Missed())
	coverage, _ := plan.Sources[0].Coverage()
	require.Equal(t, Coverage{
		Span:  Span{midnight + hour - 1, midnight + 7*Day - minute},
		Holes: []Span{{midnight + 4*Day - minute + 1, midnight + 6*Day - 1}},
		Downsampled: map[time.Duration][]Span{
			time.Hour:       {{midnight + hour - 1, midnight + 2*Day - minute}},
			5 * time.Minute: {{midnight + 2*Day + 5*minute - 1, midnight + 3*Day - 1}},
		},
	}, coverage)
	got := asSamples(readPlan(t, plan)[`{__name__="a_total", cluster="eu"}`])
	for day, want := range []int{24, 24, 288, 1440, 0, 0, 1440} {
		// A chunk adds its first raw sample.
		require.InDelta(t, want, len(within(got, Span{midnight + int64(day)*Day, midnight + int64(day+1)*Day - 1})), 3, "day %d", day)
	}
	_, resets := increaseOf(got)
	require.Zero(t, resets)
}

func TestADayOfManyBlocksIsReadTwoHoursAtATime(t *testing.T) {
	dir := t.TempDir()
	var want []point
	for _, start := range []int64{0, 2, 4, 10, 12, 14, 16, 18, 22} {
		points := scrapes(midnight+start*hour, midnight+(start+2)*hour)
		for range 4 { // ingesters
			block(nil, testblocks.Floats(points, "__name__", "a")).Write(t, dir)
		}
		want = append(want, points...)
	}
	plan := planOf(t, dir, Options{})
	require.Len(t, plan.Parts, 9)
	require.Len(t, plan.Parts[3].Blocks(), 4)
	require.Equal(t, want, readPlan(t, plan)[`{__name__="a"}`])
}

func manySeries(t testing.TB, series int, span int64) *Part {
	t.Helper()
	dir := t.TempDir()
	for replica := range int64(2) {
		b := block(map[string]string{"replica": fmt.Sprint(replica)})
		one := testblocks.Floats(scrapes(midnight+replica*second, midnight+span))
		for n := range series {
			one.Labels = labels.FromStrings("__name__", "requests_total", "job", "shop", "pod", fmt.Sprint("pod-", n))
			b.Series = append(b.Series, one)
		}
		b.Write(t, dir)
	}
	return planOf(t, dir, Options{External: ExternalLabels{Replica: []string{"replica"}}}).Parts[0]
}

func TestMoreSeriesThanFitAreReadOnceAndFromAnyPosition(t *testing.T) {
	r := manySeries(t, 200, 10*minute).Reader(tsdbblock.OpenInPlace)
	defer r.Close()
	r.limit = 30
	read := func(after uint64) (names []string) {
		require.NoError(t, r.Each(t.Context(), after, func(s *Series) error {
			names = append(names, s.Labels.String())
			require.Equal(t, after+uint64(len(names)), s.Position)
			require.Equal(t, 10, s.Duplicates)
			return nil
		}))
		return names
	}
	all := read(0)
	require.Len(t, slices.Compact(slices.Sorted(slices.Values(all))), 200)
	require.Len(t, all, 200)
	require.Equal(t, all[77:], read(77))
}

// BenchmarkPair merges a day of two replicas.
func BenchmarkPair(b *testing.B) {
	const series = 500
	part := manySeries(b, series, Day)
	b.ReportAllocs()
	for b.Loop() {
		r := part.Reader(tsdbblock.OpenInPlace)
		require.NoError(b, r.Each(b.Context(), 0, func(*Series) error { return nil }))
		require.NoError(b, r.Close())
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/(2*series*1440), "ns/sample")
}

func TestADownsampledBlockGivesWayOnlyToItsOwnRawSamples(t *testing.T) {
	dir, external, points := t.TempDir(), map[string]string{"cluster": "eu"}, scrapes(midnight, midnight+4*hour)
	raw := block(external, testblocks.Floats(points, "__name__", "a")).Write(t, dir)
	testblocks.Block{External: external, Resolution: 5 * minute, Sources: []string{raw}, Series: []testblocks.Series{downsample(points, 5*minute, "__name__", "a")}}.Write(t, dir)
	block(external, testblocks.Floats(points[:180], "__name__", "backfilled")).Write(t, dir)
	require.NoError(t, os.Remove(filepath.Join(raw, "index")))
	plan := planOf(t, dir, Options{Downsampled: true})
	require.Len(t, plan.Missed(), 1, "means do not make up for a damaged raw block")
	require.Len(t, readPlan(t, plan)[`{__name__="a", cluster="eu"}`], 48)
}

func TestRawSamplesOfOneReplicaWinOverThePointsOfAnother(t *testing.T) {
	dir, of := t.TempDir(), func(replica string) map[string]string { return map[string]string{"replica": replica} }
	evening := slices.Concat(scrapes(midnight-4*hour, midnight-170*minute), scrapes(midnight-2*hour, midnight))
	testblocks.Block{External: of("0"), Resolution: hour, Series: []testblocks.Series{downsample(evening, hour, "__name__", "a_total")}}.Write(t, dir)
	block(of("0"), testblocks.Floats(scrapes(midnight, midnight+4*hour), "__name__", "a_total")).Write(t, dir)
	block(of("1"), testblocks.Floats(scrapes(midnight-4*hour+second, midnight+4*hour), "__name__", "a_total")).Write(t, dir)
	got := readPlan(t, planOf(t, dir, Options{Downsampled: true, External: ExternalLabels{Replica: []string{"replica"}}}))[`{__name__="a_total"}`]
	_, resets := increaseOf(asSamples(got))
	require.Zero(t, resets)
	require.Len(t, got, 480)
}

func TestAShardWithoutItsSiblingsIsNamed(t *testing.T) {
	dir, points := t.TempDir(), scrapes(midnight, midnight+hour)
	for _, c := range []struct {
		external map[string]string
		sharded  int
	}{{map[string]string{"__compactor_shard_id__": "1_of_2", "__org_id__": "pear"}, 1}, {map[string]string{"__compactor_shard_id__": "2_of_2"}, 0}} {
		testblocks.Block{External: c.external, Sources: []string{"01ARZ3NDEKTSV4RRFFQ69G5FAV"}, Series: []testblocks.Series{testblocks.Floats(points, "__name__", "a")}}.Write(t, dir)
		coverage, _ := planOf(t, dir, Options{}).Sources[0].Coverage()
		require.Len(t, coverage.Sharded, c.sharded)
	}
}

func TestADayThatHasBecomeCoarserAddsNothing(t *testing.T) {
	day := []Span{{midnight, midnight + Day - 1}}
	raw, coarse := []Input{{Spans: day}}, []Input{{Resolution: time.Hour, Spans: day}}
	require.Equal(t, Change{Mixes: true}, Compare(raw, coarse))
	require.Equal(t, Change{Mixes: true, Adds: true}, Compare(coarse, raw))
	require.Equal(t, Change{Adds: true}, Compare([]Input{{Spans: []Span{{midnight, midnight + hour}}}}, raw))
}
