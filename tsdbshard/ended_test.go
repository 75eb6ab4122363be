package tsdbshard

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestASeriesHasEndedUntilItReturns(t *testing.T) {
	hour, now := time.Hour.Milliseconds(), time.UnixMilli(0)
	r := newRig(t, t.TempDir(), openRange(0, 24*hour))
	write := func(from, to int, at int64) {
		b := batchOf(1, 1)
		for pod := from; pod < to; pod++ {
			b.float(canonical("__name__", "up", "pod", fmt.Sprint(pod)), at, 1)
		}
		r.write(&b.Batch)
	}
	endedAt := func(hours int64) int64 {
		now = time.UnixMilli(max(hours*hour, now.Add(recountEvery).UnixMilli()))
		return r.shard.EndedSeries(now, 2*time.Hour)
	}
	registered := batchOf(1, 1)
	registered.series(canonical("__name__", "registered"))
	r.write(&registered.Batch)
	require.Zero(t, endedAt(0))
	write(0, 3000, hour)
	require.Zero(t, endedAt(1), "a registered series may still get a sample")

	write(2900, 3100, 5*hour)
	require.EqualValues(t, 2901, endedAt(5))
	write(0, 1, 23*hour)
	require.EqualValues(t, 2900, endedAt(5), "a sender whose clock is ahead")

	r.flush()
	r.reopen()
	require.EqualValues(t, 2900, endedAt(5))
	write(500, 1500, 6*hour)
	require.EqualValues(t, 1900, endedAt(6))
}

func TestProtocol38SeriesEndByTheClockUnlessABacklogArrives(t *testing.T) {
	hour := time.Hour.Milliseconds()
	r := newRig(t, t.TempDir(), openRange(0, 24*hour))
	write := func(from, to int, at int64) {
		b := batchOf(1, 1)
		for pod := from; pod < to; pod++ {
			b.float(canonical("__name__", "up", "pod", fmt.Sprint(pod)), at, 1)
		}
		r.write(&b.Batch)
	}
	now := time.UnixMilli(hour)
	endedAfter := func(d time.Duration) int64 {
		now = now.Add(d)
		return r.shard.EndedSeries(now, 2*time.Hour)
	}
	write(0, 1000, hour)
	require.Zero(t, endedAfter(0))
	require.Zero(t, endedAfter(time.Hour))
	require.EqualValues(t, 1000, endedAfter(4*time.Hour), "nothing else was stored")

	for i := range 10 {
		write(0, 1, hour+int64(i+1)*time.Minute.Milliseconds())
		require.Zero(t, endedAfter(10*time.Second), "the first batch of a backlog takes the memory back")
	}
	require.EqualValues(t, 1000, endedAfter(time.Minute))
	write(1000, 1001, hour)
	require.Zero(t, endedAfter(0), "a new series of a backlog")

	write(0, 100, 23*hour)
	now = time.UnixMilli(24 * hour)
	require.EqualValues(t, 901, endedAfter(0))
	require.EqualValues(t, 901, endedAfter(3*time.Hour), "midnight ends no series")
}
