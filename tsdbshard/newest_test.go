package tsdbshard

import (
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate"
)

func TestNewestTimes(t *testing.T) {
	r := newRig(t, t.TempDir(), openRange(0, 100))
	a, b := canonical("__name__", "a"), batchOf(1, 1)
	b.series(canonical("__name__", "without samples"))
	r.write(&b.float(a, 7, 1).float(a, 5, 1).Batch)
	r.write(&batchOf(2, 1).float(a, 8, 1).Batch)
	r.write(&batchOf(1, 1).float(canonical("__name__", "b"), 9, 1).Batch)
	view, err := r.shard.View()
	require.NoError(t, err)
	defer view.Close()
	times := func(tenant quorate.TenantID, metric string) (all []int64) {
		(&indexReader{tv: view.tenant(tenant)}).NewestTimes(metric, func(t int64) { all = append(all, t) })
		return all
	}
	require.Equal(t, []int64{7, 9}, times(1, ""))
	require.Equal(t, []int64{7}, times(1, "a"))
	require.Empty(t, times(2, "b"))
	require.Empty(t, times(3, ""))
}

func BenchmarkNewestTimes(b *testing.B) {
	const series = 100_000
	r := newRig(b, b.TempDir(), openRange(0, 100))
	for i := 0; i < series; {
		batch := batchOf(1, 1)
		for end := i + 1000; i < end; i++ {
			batch.float(canonical("__name__", "m", "i", strconv.Itoa(i)), 1, 1)
		}
		r.write(&batch.Batch)
	}
	view, err := r.shard.View()
	require.NoError(b, err)
	defer view.Close()
	for b.Loop() {
		n := 0
		(&indexReader{tv: view.tenant(1)}).NewestTimes("", func(int64) { n++ })
		require.Equal(b, series, n)
	}
}
