package router

import (
	"context"
	"slices"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/util/annotations"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/query/listing"
	"github.com/quorate/quorate/internal/query/workers"
	"github.com/quorate/quorate/tsdbshard"
)

// lister is a view that lists series itself.
type lister interface {
	List(ctx context.Context, tenant quorate.TenantID, mint, maxt int64, matchers []*labels.Matcher, pool *workers.Pool, send func(*listing.Page) error) error
}

var (
	_ lister = (*tsdbshard.View)(nil)
	_ lister = (*tsdbshard.SealedView)(nil)
)

// List sends the series that have samples in the range of the hints and match any of
// the selectors. It sends each series once. Pages are valid until send returns.
func (q *querier) List(ctx context.Context, hints *storage.SelectHints, selectors [][]*labels.Matcher, send func(*listing.Page) error) (annotations.Annotations, error) {
	shardByShard := func(send func(*listing.Page) error) error { return q.listShards(ctx, hints, selectors, send) }
	if len(selectors) <= 1 && !q.pinned.severalBuckets() {
		return q.pinned.warnings, shardByShard(send)
	}
	return q.pinned.warnings, q.router.lists.onceEach(ctx, send, shardByShard, func(send func(*listing.Page) error) error {
		sets := make([]storage.SeriesSet, len(selectors))
		for i, matchers := range selectors {
			sets[i] = q.Select(ctx, true, hints, slices.Clone(matchers)...)
		}
		return listing.Send(storage.NewMergeSeriesSet(sets, 0, storage.ChainedSeriesMerge), send)
	})
}

// listShards sends the series of each selector in each shard, without sorting them.
func (q *querier) listShards(ctx context.Context, hints *storage.SelectHints, selectors [][]*labels.Matcher, send func(*listing.Page) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	for _, matchers := range selectors {
		q.pinned.prefetch(ctx, tsdbshard.Prefetch{Tenant: q.tenant, Matchers: matchers, Mint: hints.Start, Maxt: hints.End})
		shards := make([]func(func(*listing.Page) error) error, len(q.pinned.shards))
		for i := range shards { // those on other nodes begin to send
			shards[i] = q.list(ctx, &q.pinned.shards[i], hints, matchers)
		}
		for _, list := range shards {
			if err := list(send); err != nil {
				return err
			}
		}
	}
	return nil
}

func (p *pinned) severalBuckets() bool {
	return slices.ContainsFunc(p.shards, func(s pinnedShard) bool { return s.bucket != p.shards[0].bucket })
}

// list returns a function that sends the series of a shard.
func (q *querier) list(ctx context.Context, s *pinnedShard, hints *storage.SelectHints, matchers []*labels.Matcher) func(func(*listing.Page) error) error {
	mint := max(hints.Start, s.oldest)
	merged := func(send func(*listing.Page) error) error {
		from, err := s.querier(q.tenant, hints.Start, hints.End)
		if err != nil {
			return err
		}
		defer from.Close() //nolint:errcheck // nothing is left to be read
		return listing.Send(from.Select(ctx, false, hints, slices.Clone(matchers)...), send)
	}
	if s.overlay != nil {
		return merged
	}
	switch base := s.base.(type) {
	case localLayer:
		if l, ok := base.view.(lister); ok {
			return func(send func(*listing.Page) error) error {
				return l.List(ctx, q.tenant, mint, hints.End, matchers, q.router.workers, send)
			}
		}
	case *remoteLayer:
		there := base.list(ctx, q.tenant, mint, hints.End, matchers)
		return func(send func(*listing.Page) error) error {
			if begun, err := there.read(send); begun || err == nil {
				return err
			}
			return merged(send) // the node may not know the method yet
		}
	}
	return merged
}
