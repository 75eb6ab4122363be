package router

import (
	"context"
	"slices"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/storage"
	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/query/fanout"
	"github.com/quorate/quorate/internal/query/kernel"
	"github.com/quorate/quorate/internal/query/workers"
	"github.com/quorate/quorate/metasvc"
	"github.com/quorate/quorate/tsdbshard"
)

// A query over cold days waits for round trips, not for the processor. So it first fetches what it
// will read of all days together, and only then takes a worker (PROTOCOL 41).

// coldAtOnce is how many cold sets a query waits for at a time.
const coldAtOnce = 64

// isCold reports whether a set is likely to be read from an archive.
func isCold(set *metasvc.ReplicaSet) bool { return set.Cold || set.AtOrigin }

// prefetches are the reads of a query in views whose files are in an archive.
type prefetches []prefetch

type prefetch struct {
	view *tsdbshard.SealedView
	read tsdbshard.Prefetch
}

// coldView returns the view of a layer on this node whose reads may wait for an archive, or nil.
func coldView(l layer) *tsdbshard.SealedView {
	here, _ := l.(localLayer)
	if view, sealed := here.view.(*tsdbshard.SealedView); sealed && view.NeedsPrefetch() {
		return view
	}
	return nil
}

// add adds a read of a layer, if it has a cold view.
func (p *prefetches) add(l layer, read tsdbshard.Prefetch) {
	if view := coldView(l); view != nil {
		*p = append(*p, prefetch{view, read})
	}
}

// run fetches all. It returns no error, because the reads meet the same ones.
func (p prefetches) run(ctx context.Context) {
	var all errgroup.Group
	all.SetLimit(coldAtOnce)
	for i := 0; i < len(p) && ctx.Err() == nil; i++ {
		p[i].read.Files = len(p)
		all.Go(func() (err error) {
			defer workers.Recover(&err)
			return p[i].view.Prefetch(ctx, p[i].read)
		})
	}
	_ = all.Wait() // see above
}

// readOfPlan returns what the evaluation of a plan reads. alone means that no other layer is joined.
func readOfPlan(tenant quorate.TenantID, plan *kernel.Plan, alone bool) tsdbshard.Prefetch {
	read := tsdbshard.Prefetch{Tenant: tenant, Matchers: plan.Matchers, Samples: plan.Function != kernel.Listed || !alone}
	if read.Mint, read.Maxt = plan.Range(); alone {
		read.Plan = plan
	} else {
		read.Joined = plan
	}
	return read
}

// readOfSelect returns what a Select of a querier reads.
func readOfSelect(tenant quorate.TenantID, mint, maxt int64, hints *storage.SelectHints, matchers []*labels.Matcher) tsdbshard.Prefetch {
	read := tsdbshard.Prefetch{Tenant: tenant, Matchers: matchers, Mint: mint, Maxt: maxt, Samples: true}
	if hints != nil {
		read.Mint, read.Maxt, read.Samples = max(mint, hints.Start), min(maxt, hints.End), hints.Func != "series"
	}
	return read
}

// prefetch fetches one read of all layers on this node.
func (p *pinned) prefetch(ctx context.Context, read tsdbshard.Prefetch) {
	var all prefetches
	for i := range p.shards {
		all.add(p.shards[i].base, read)
	}
	all.run(ctx)
}

// prefetchFor fetches a read of a view that another node has pinned here. That node asks for each
// of its sets apart, so their number is not known.
func (r *Router) prefetchFor(ctx context.Context, from quorate.NodeID, view uint64, read tsdbshard.Prefetch) {
	layer, done, err := r.served.use(view, from)
	if err != nil {
		return // the read meets each error again
	}
	defer done()
	if cold := coldView(layer); cold != nil {
		read.Files = coldAtOnce
		_ = cold.Prefetch(ctx, read)
	}
}

// Prefetch fetches what this node reads of cold shards.
func (e *evaluation) Prefetch(ctx context.Context, reads []fanout.Read) {
	var all prefetches
	for _, read := range reads {
		if shard := &e.pinned.shards[read.Shard]; shard.cold {
			all.add(shard.base, readOfPlan(e.tenant, read.Plan, !read.Joined))
		}
	}
	all.run(ctx)
}

// isCold reports whether a shard may be read from an archive, here or on another node.
func (p *pinned) isCold() bool {
	return slices.ContainsFunc(p.shards, func(s pinnedShard) bool { return s.cold })
}
