package lifecycle

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/raftset"
)

func TestAnIdleFollowerPublishesItsMergeAtTheNextEntry(t *testing.T) {
	group := &shardModel{err: new(raftset.NotLeaderError)}
	for round, entries := range []uint64{0, 0, 1} {
		waits, err := publishMerge(t.Context(), group, raftset.Status{AppliedIndex: entries, LogBytes: 1}, round == 0)
		require.NoError(t, err)
		require.Equal(t, entries == 0, waits)
		require.Equal(t, waits, group.fresh)
		group.err = nil
	}
}

func TestALongMergeIsPublishedWithoutAnotherWrite(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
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
		require.Equal(t, want, r.read(t))

		// So is a compaction that is too large for its flush.
		r.write(t, floats{name: early.name, values: map[int64]float64{second: 1}})
		want = r.read(t)
		require.NoError(t, r.manager.Compact(t.Context(), r.set().ID))
		blocks, _ := replica.Shard().FileSize()
		require.Equal(t, 1, blocks)
		r.close(t)
		r.start(t, nil)
		r.awaitOpen(t)
		require.Equal(t, want, r.read(t))
	})
}

func TestACompactionEndsWithoutItsCaller(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		r := newRig(t)
		for _, f := range []floats{early, {name: early.name, values: map[int64]float64{999: 1}}} {
			r.write(t, f)
			_, err := r.manager.FlushAll(t.Context())
			require.NoError(t, err)
		}
		replica, err := r.open.Get(r.set().ID)
		require.NoError(t, err)
		blocks := func() int { n, _ := replica.Shard().FileSize(); return n }
		require.Equal(t, 2, blocks())
		gone, cancel := context.WithCancel(t.Context())
		cancel()
		_ = r.manager.Compact(gone, r.set().ID) // nearly always too late
		r.await(t, "one block", func() bool { return blocks() == 1 })
	})
}
