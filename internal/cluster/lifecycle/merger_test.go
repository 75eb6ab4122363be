package lifecycle

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestALongMergeIsPublishedWithoutAnotherWrite(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.close(t)
	r.flush.MemcacheBytes = 1
	r.start(t, nil)
	r.awaitOpen(t)
	second := int64(0)
	// Each flush is too small to merge the block before it, except the last, which may take only one.
	for _, samples := range []int{500, 200, 100} {
		f := floats{name: early.name, values: map[int64]float64{}}
		for ; len(f.values) < samples; second++ {
			f.values[second] = float64(second)
		}
		r.write(t, f)
		_, err := r.manager.FlushAll(t.Context())
		require.NoError(t, err)
	}
	want := r.read(t)
	replica, err := r.open.Get(r.set().ID)
	require.NoError(t, err)
	r.await(t, "one block", func() bool { n, _ := replica.Shard().FileSize(); return n == 1 })
	r.close(t)
	r.start(t, nil)
	r.awaitOpen(t)
	require.Equal(t, want, r.read(t))
}
