package deltamark

import (
	"io"
	"math"
	"slices"
	"testing"

	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/value"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/tsdb/chunkenc"
	"github.com/stretchr/testify/require"
)

// row is a sample with the value 1, or a stale marker.
type row struct {
	start, time int64
	stale       bool
}

// oneSeries is a set with one series in a chunk of Prometheus.
type oneSeries struct {
	storage.SeriesSet
	chunk chunkenc.Chunk
}

func (s oneSeries) At() storage.Series {
	return &storage.SeriesEntry{Lset: labels.EmptyLabels(), SampleIteratorFn: s.chunk.Iterator}
}

func setOf(t *testing.T, kind chunkenc.ValueType, rows []row) storage.SeriesSet {
	t.Helper()
	c, err := chunkenc.NewEmptyChunk(kind.ChunkEncoding(true, true))
	require.NoError(t, err)
	to, err := c.Appender()
	require.NoError(t, err)
	for _, r := range rows {
		v := 1.
		if r.stale {
			v = math.Float64frombits(value.StaleNaN)
		}
		if kind == chunkenc.ValFloat {
			to.Append(r.start, r.time, v)
			continue
		}
		_, _, to, err = to.AppendHistogram(nil, r.start, r.time, &histogram.Histogram{CounterResetHint: histogram.GaugeType, Sum: v}, true)
		require.NoError(t, err)
	}
	return oneSeries{chunk: c}
}

func startsOf(set storage.SeriesSet) (starts []int64) {
	for it := set.At().Iterator(nil); it.Next() != chunkenc.ValNone; {
		starts = append(starts, it.AtST())
	}
	return starts
}

func allStarts(labels.Labels) Rule { return Rule{} }

func TestResolvedDeltasStartWhereThePreviousSampleEnds(t *testing.T) {
	delta := func(start, time int64) row { return row{start: Mark(start, 1), time: time} }
	for name, c := range map[string]struct {
		rows []row
		want []int64
	}{
		"in a row":               {[]row{delta(5, 10), delta(10, 20)}, []int64{5, 10}},
		"after a pause":          {[]row{delta(5, 10), delta(15, 20)}, []int64{5, 15}},
		"a kept start":           {[]row{delta(5, 10), delta(5, 20), delta(5, 30)}, []int64{5, 10, 20}},
		"two senders":            {[]row{delta(1, 10), delta(5, 15), delta(10, 20)}, []int64{1, 10, 15}},
		"after an unknown start": {[]row{{time: 10}, delta(5, 20)}, []int64{0, 11}},
		"after a stale marker":   {[]row{delta(5, 10), {time: 15, stale: true}, delta(5, 20)}, []int64{5, 0, 10}},
		"a counter":              {[]row{{start: 5, time: 10}, {start: 5, time: 20}, {start: 7, time: 30}}, []int64{5, 5, 7}},
	} {
		t.Run(name, func(t *testing.T) {
			require.Equal(t, c.want, startsOf(Resolved(setOf(t, chunkenc.ValFloat, c.rows), allStarts)))
		})
	}
}

func TestAStaleHistogramIsNoPredecessor(t *testing.T) {
	it := Resolved(setOf(t, chunkenc.ValHistogram, []row{{Mark(5, 1), 10, false}, {0, 15, true}}), allStarts).At().Iterator(nil)
	require.Equal(t, chunkenc.ValHistogram, it.Seek(10))
	require.Equal(t, chunkenc.ValHistogram, it.Next())
	require.Equal(t, int64(10), it.(*iterator).lastTime)
}

func TestThePartsOfACopyDoNotOverlap(t *testing.T) {
	rows := []row{{start: Mark(5, 1), time: 100}, {start: Mark(5, 1), time: 110}, {start: Mark(5, 1), time: 120}}
	set := setOf(t, chunkenc.ValFloat, rows)
	require.Equal(t, []int64{100, 110}, startsOf(ResolvedPart(set, allStarts, 90, 105, nil)))
	require.Equal(t, []int64{5, 5, 5}, startsOf(Unmarked(set, allStarts)))
}

func TestTheFirstDeltaOfAPartIsResolvedByItsTruePredecessor(t *testing.T) {
	const hour, read = 3600 * 1000, someTime
	for name, c := range map[string]struct {
		before      []row
		start, want int64
	}{
		"within the set":         {nil, read, read},
		"the first of all":       {nil, read - 50*hour, read - 50*hour},
		"in a row":               {[]row{{start: 1, time: read - hour}}, read - hour, read - hour},
		"after a pause":          {[]row{{start: 1, time: read - 9*hour}}, read - 8*hour, read - 8*hour},
		"a kept start":           {[]row{{start: Mark(5, 1), time: read - 90*hour}, {start: Mark(5, 1), time: read - 80*hour}}, 5, read - 80*hour},
		"after a stale marker":   {[]row{{start: 1, time: read - 9*hour}, {time: read - 1, stale: true}}, 5, read - 9*hour},
		"after an unknown start": {[]row{{time: read - hour}}, read - hour, read - hour + 1},
		"beyond the lookback":    {nil, 5, read - maxLookback - 1},
	} {
		earlier := func(_ labels.Labels, mint, maxt int64) (chunkenc.Iterator, error) {
			rows := slices.DeleteFunc(slices.Clone(c.before), func(r row) bool { return r.time < mint || r.time > maxt })
			return setOf(t, chunkenc.ValFloat, rows).At().Iterator(nil), nil
		}
		set := setOf(t, chunkenc.ValFloat, []row{{start: Mark(c.start, 1), time: read + 100}})
		require.Equal(t, []int64{c.want}, startsOf(ResolvedPart(set, allStarts, read, read+50, earlier)), name)
	}
}

func TestAFailedLookBackEndsTheSamples(t *testing.T) {
	earlier := func(labels.Labels, int64, int64) (chunkenc.Iterator, error) { return nil, io.ErrUnexpectedEOF }
	it := ResolvedPart(setOf(t, chunkenc.ValFloat, []row{{start: Mark(5, 1), time: 100}}), allStarts, 90, 95, earlier).At().Iterator(nil)
	require.Equal(t, chunkenc.ValNone, it.Next())
	require.ErrorIs(t, it.Err(), io.ErrUnexpectedEOF)
}
