package lifecycle

import (
	"context"

	"github.com/quorate/quorate/internal/base/waiting"
	"github.com/quorate/quorate/raftset"
	"github.com/quorate/quorate/tsdbshard"
)

// mergeEvery is how often the open replicas are asked for long merges.
const mergeEvery = 2 * flushEvery

// flushMerges returns tsdbshard.Config.FlushMerges: about half the samples of a full memcache.
func (l FlushLimits) flushMerges() uint64 { return uint64(l.MemcacheBytes/4 + 1) }

// mergeNowAndThen runs the merges that would hold up the flusher, one at a time.
func (m *Manager) mergeNowAndThen(ctx context.Context) {
	for waiting.For(ctx, mergeEvery) == nil {
		open := make(map[*tsdbshard.Shard]*raftset.Group)
		m.mu.Lock()
		for _, r := range m.replicas {
			if r.group != nil {
				open[r.shard] = r.group
			}
		}
		m.mu.Unlock()
		for shard, group := range open {
			m.merge(ctx, shard, group)
		}
	}
}

func (m *Manager) merge(ctx context.Context, shard *tsdbshard.Shard, group *raftset.Group) {
	written, err := shard.Merge(ctx)
	if err != nil && ctx.Err() == nil {
		m.metrics.failures.Inc()
		m.logger.Error("merge failed", "set", group.Status().Set, "err", err)
	}
	if !written {
		return
	}
	// The samples are on the disk twice until a flush publishes the block.
	if err := group.Rewrite(ctx); err != nil {
		m.logger.Debug("merged block waits for the next flush", "set", group.Status().Set, "err", err)
	}
}
