package fanout

import (
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/util/annotations"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/query/kernel"
	"github.com/quorate/quorate/internal/query/workers"
)

// joining evaluates a plan on this node, over the samples that each series has in several parts of
// segments.
type joining struct {
	*evaluation

	mu       sync.Mutex
	queriers []storage.Querier // of the parts that are read through iterators
	warnings annotations.Annotations
}

// evaluateJoined evaluates a task whose parts ascend.
func (e *evaluation) evaluateJoined(ctx context.Context, t *task, room kernel.Room) (_ *kernel.Result, err error) {
	j, parts := &joining{evaluation: e}, t.parts
	defer func() {
		for _, q := range j.queriers {
			err = errors.Join(err, q.Close())
		}
	}()
	room, settle := room.Lend()
	sources := workers.NewAhead(ctx, len(parts), kernel.Ahead, func(ctx context.Context, i int) (*kernel.Source, error) {
		return j.source(ctx, &parts[i], parts[i].narrowed(t.plan))
	})
	defer sources.Stop()
	var all kernel.Joined
	for range parts {
		source, err := sources.Next()
		if err == nil {
			err = all.Add(source, room)
		}
		if err != nil {
			return nil, err
		}
	}
	result, err := all.Evaluation(t.plan, room).Run(ctx, e.pool)
	if err != nil {
		return nil, err
	}
	result.Warnings = j.warnings
	return result, settle(result.Bytes())
}

// source selects the series of a part.
func (j *joining) source(ctx context.Context, part *part, plan *kernel.Plan) (*kernel.Source, error) {
	if shard := part.shards[0]; part.direct && j.shards[shard].Node == (quorate.NodeID{}) {
		cached := *plan
		cached.Long = false // a page is read once for each of its series
		e, err := j.storage.Select(ctx, Read{Shard: shard, Plan: &cached, Joined: true})
		if err != nil {
			return nil, err
		}
		return e.Source(part.Slice)
	}
	// A querier of the plan's own range finds the samples of a few steps much faster than the
	// query's.
	mint, maxt := plan.Range()
	mint, maxt = max(mint, part.After+1), min(maxt, part.UpTo)
	q, err := j.storage.Querier(part.shards, mint, maxt)
	if err != nil {
		return nil, err
	}
	set := q.Select(ctx, false, &storage.SelectHints{Start: mint, End: maxt}, slices.Clone(plan.Matchers)...)
	source, err := kernel.SourceOf(set, part.Slice, plan)
	j.mu.Lock()
	defer j.mu.Unlock()
	j.queriers = append(j.queriers, q)
	j.warnings.Merge(set.Warnings())
	return source, err
}
