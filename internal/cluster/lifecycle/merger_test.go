package lifecycle

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/raftset"
)

// groupModel is a group whose flushes fail with an error, unless that is nil.
type groupModel struct {
	fresh bool // something is to be flushed
	err   error
}

func (g *groupModel) Flush(context.Context) error {
	g.fresh = g.fresh && g.err != nil
	return g.err
}

func (g *groupModel) Rewrite(ctx context.Context) error {
	g.fresh = true // what was there, or an entry that it commits
	return g.Flush(ctx)
}

func TestAnIdleFollowerPublishesItsMergeAtTheNextEntry(t *testing.T) {
	group := &groupModel{err: new(raftset.NotLeaderError)}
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
		replica.Shard().RequestCompaction()
		require.NoError(t, replica.Group().Flush(t.Context()))
		r.await(t, "the compaction", func() bool { return !replica.Shard().CompactionDue() })
		blocks, _ := replica.Shard().FileSize()
		require.Equal(t, 1, blocks)
		r.close(t)
		r.start(t, nil)
		r.awaitOpen(t)
		require.Equal(t, want, r.read(t))
	})
}
