package router

import (
	"context"
	"errors"
	"sync/atomic"

	"github.com/prometheus/prometheus/storage"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/query/fanout"
	"github.com/quorate/quorate/internal/query/kernel"
	"github.com/quorate/quorate/internal/query/resultcache"
	"github.com/quorate/quorate/internal/query/workers"
	"github.com/quorate/quorate/tsdbshard"
)

// evaluator is a view that evaluates plans itself.
type evaluator interface {
	resultcache.View
	Evaluate(ctx context.Context, tenant quorate.TenantID, plan *kernel.Plan, pool *workers.Pool, room kernel.Room) (*kernel.Result, error)
	Evaluation(ctx context.Context, tenant quorate.TenantID, plan *kernel.Plan) (*kernel.Evaluation, error)
}

var (
	_ evaluator = (*tsdbshard.View)(nil)
	_ evaluator = (*tsdbshard.SealedView)(nil)
)

// evaluate evaluates a plan over a view on this node, except for results that are
// cached.
func (r *Router) evaluate(ctx context.Context, view evaluator, tenant quorate.TenantID, plan *kernel.Plan, room kernel.Room) (*kernel.Result, error) {
	return r.results.Evaluate(ctx, resultcache.Evaluation{
		Tenant: tenant, View: view, Plan: plan, Room: room,
		Run: func(part *kernel.Plan) (*kernel.Result, error) {
			return view.Evaluate(ctx, tenant, part, r.workers, room)
		},
	})
}

// Evaluate evaluates a plan over the views that the query has pinned. It is safe for concurrent use.
func (q *querier) Evaluate(ctx context.Context, plan *kernel.Plan, room kernel.Room) (*kernel.Answer, error) {
	e := &evaluation{querier: q}
	// The room has the memory of the answer. What else was received is dropped, so the query may
	// receive as much again.
	defer func() { q.pinned.remoteBytes.Add(e.received.Load()) }()
	answer, err := fanout.Evaluate(ctx, e, q.router.workers, plan, room)
	if err != nil {
		e.Failed(ctx, err)
		return nil, err
	}
	answer.Warnings.Merge(q.pinned.warnings)
	return answer, nil
}

// Workers returns the cores of queries.
func (q *querier) Workers() *workers.Pool { return q.router.workers }

// logPanic logs a panic that ended the evaluation of a query.
func (r *Router) logPanic(err error) {
	if p := (*workers.PanicError)(nil); errors.As(err, &p) {
		r.logger.Error("the evaluation of a query has ended with a panic", "err", err, "stack", string(p.Stack))
	}
}

// evaluation is the fanout.Storage of one plan.
type evaluation struct {
	*querier
	received atomic.Int64 // what it has taken of pinned.remoteBytes
}

// Failed logs the error of a kernel. The query then reads samples instead, so no client sees it.
// Unsupported plans, limits and unreachable nodes are no faults of a kernel.
func (e *evaluation) Failed(ctx context.Context, err error) {
	if errors.As(err, new(*workers.PanicError)) {
		e.router.logPanic(err)
	} else if ctx.Err() == nil && !errors.Is(err, kernel.ErrNotTaken) && quorate.KindOf(err) == quorate.Internal {
		e.router.logger.Warn("a query kernel failed", "tenant_id", e.tenant, "err", err)
	}
}

// earliest is before every sample, and far from an overflow.
const earliest = -1 << 62

// Shards describes the pinned shards.
func (e *evaluation) Shards() []fanout.Shard {
	all := make([]fanout.Shard, len(e.pinned.shards))
	for i := range all {
		s := &e.pinned.shards[i]
		all[i] = fanout.Shard{
			Bucket: s.bucket, Overlay: s.overlay != nil, Evaluates: e.evaluator(i) != nil,
			Time: kernel.Slice{After: max(s.times.Start, s.oldest, earliest) - 1, UpTo: s.times.End - 1},
		}
		if there, ok := s.base.(*remoteLayer); ok {
			all[i].Node, all[i].Evaluates = there.node, true
		}
	}
	return all
}

// evaluator returns the base of a shard if that is on this node and evaluates plans, or nil.
func (e *evaluation) evaluator(shard int) evaluator {
	here, _ := e.pinned.shards[shard].base.(localLayer)
	view, _ := here.view.(evaluator)
	return view
}

// Evaluate evaluates a read on this node.
func (e *evaluation) Evaluate(ctx context.Context, read fanout.Read, room kernel.Room) (*kernel.Result, error) {
	return e.router.evaluate(ctx, e.evaluator(read.Shard), e.tenant, read.Plan, room)
}

// Select selects the series of a read on this node.
func (e *evaluation) Select(ctx context.Context, read fanout.Read) (*kernel.Evaluation, error) {
	return e.evaluator(read.Shard).Evaluation(ctx, e.tenant, read.Plan)
}

// Querier reads all layers of some shards.
func (e *evaluation) Querier(shards []int, mint, maxt int64) (storage.Querier, error) {
	all := make([]*pinnedShard, len(shards))
	for i, shard := range shards {
		all[i] = e.counted(shard)
	}
	return querierOf(all, e.tenant, mint, maxt)
}

// OverlayQuerier reads the overlay of a shard.
func (e *evaluation) OverlayQuerier(shard int, mint, maxt int64) (storage.Querier, error) {
	s := e.counted(shard)
	return s.overlay.querier(e.tenant, mint, maxt, s.oldest)
}

// counted returns a copy of a shard that adds its bytes from other nodes to received.
func (e *evaluation) counted(shard int) *pinnedShard {
	s := e.pinned.shards[shard]
	for _, l := range []*layer{&s.base, &s.overlay} {
		if there, ok := (*l).(*remoteLayer); ok {
			own := *there
			own.taken, *l = &e.received, &own
		}
	}
	return &s
}
