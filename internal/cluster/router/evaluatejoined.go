package router

import (
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/util/annotations"

	"github.com/quorate/quorate/internal/query/kernel"
	"github.com/quorate/quorate/internal/query/workers"
)

// joining evaluates a plan on this node, over the samples that each series has in several parts of
// segments.
type joining struct {
	*evaluation
	plan *kernel.Plan

	mu       sync.Mutex
	queriers []storage.Querier // of the parts that are read through iterators
	warnings annotations.Annotations
}

// evaluateJoined evaluates a plan over ascending parts of segments.
func (e *evaluation) evaluateJoined(ctx context.Context, plan *kernel.Plan, parts []segment) (_ *kernel.Result, err error) {
	j := &joining{evaluation: e, plan: plan}
	defer func() { err = errors.Join(err, closeAll(j.queriers)) }()
	sources := workers.NewAhead(ctx, len(parts), kernel.Ahead, func(ctx context.Context, i int) (*kernel.Source, error) {
		return j.source(ctx, &parts[i])
	})
	defer sources.Stop()
	var all kernel.Joined
	for range parts {
		source, err := sources.Next()
		if err == nil {
			err = all.Add(source, e.room)
		}
		if err != nil {
			return nil, err
		}
	}
	result, err := all.Evaluation(plan, e.room).Run(ctx, e.router.workers)
	if err == nil {
		result.Warnings = j.warnings
	}
	return result, err
}

// source selects the series of a part.
func (j *joining) source(ctx context.Context, part *segment) (*kernel.Source, error) {
	if view := part.evaluator(); view != nil {
		cached := *j.plan
		cached.Long = false // a page is read once for each of its series
		e, err := view.Evaluation(ctx, j.tenant, &cached)
		if err != nil {
			return nil, err
		}
		return e.Source(part.Slice)
	}
	// A querier of the plan's own range finds the samples of a few steps much faster than the
	// query's.
	mint, maxt := j.plan.Range()
	mint, maxt = max(mint, part.After+1), min(maxt, part.UpTo)
	q, err := querierOf(part.shards, j.tenant, mint, maxt)
	if err != nil {
		return nil, err
	}
	set := q.Select(ctx, false, &storage.SelectHints{Start: mint, End: maxt}, slices.Clone(j.plan.Matchers)...)
	source, err := kernel.SourceOf(set, part.Slice, j.plan)
	j.mu.Lock()
	defer j.mu.Unlock()
	j.queriers = append(j.queriers, q)
	j.warnings.Merge(set.Warnings())
	return source, err
}
