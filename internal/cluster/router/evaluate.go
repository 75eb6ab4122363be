package router

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/prometheus/prometheus/storage"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/query/kernel"
	"github.com/quorate/quorate/internal/query/queryctx"
	"github.com/quorate/quorate/internal/query/resultcache"
	"github.com/quorate/quorate/internal/query/workers"
	"github.com/quorate/quorate/tsdbshard"
)

// A plan is evaluated where the samples are, set by set, at each step whose window lies
// in one bucket, because each series is in only one shard there. If a window spans two
// buckets, or if a set has late samples over it, the plan is evaluated over the series
// that queriers return, merged over all sets (PROTOCOL 25).

// evaluator is a view that evaluates plans itself.
type evaluator interface {
	resultcache.View
	Evaluate(ctx context.Context, tenant quorate.TenantID, plan *kernel.Plan, pool *workers.Pool, room kernel.Room) (*kernel.Result, error)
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

// evaluation has the plans that one query evaluates, divided into tasks.
type evaluation struct {
	*querier
	room  kernel.Room
	tasks []*evaluationTask
}

// evaluationTask is a run of steps of one plan that are evaluated in one place.
type evaluationTask struct {
	of    int // the plan
	part  kernel.Plan
	first int // step of the plan
	// shard is the place; nil means the merged series of all sets.
	shard *pinnedShard
	// result is nil if there is none, for whatever reason.
	result *kernel.Result
}

// Evaluate evaluates plans over the views that the query has pinned. It returns no
// answer for a plan that it leaves to Prometheus' engine. Plans that fail are left to
// the engine too: the engine meets the same error and reports it in the form that
// clients know.
func (q *querier) Evaluate(ctx context.Context, plans []*kernel.Plan, room kernel.Room) []*kernel.Answer {
	e := &evaluation{querier: q, room: room}
	for i, plan := range plans {
		e.divide(i, plan)
	}
	e.run(ctx)
	answers := make([]*kernel.Answer, len(plans))
	for i, plan := range plans {
		answers[i] = e.answer(ctx, i, plan)
	}
	return answers
}

// divide divides a plan into tasks.
func (e *evaluation) divide(of int, plan *kernel.Plan) {
	shards := e.pinned.shards
	for _, run := range e.pinned.stepsByPlace(plan) {
		t := evaluationTask{of: of, part: *plan, first: run.first}
		t.part.Start, t.part.End = plan.Start+int64(run.first)*plan.Step, plan.Start+int64(run.last)*plan.Step
		if run.place == merged {
			e.tasks = append(e.tasks, &t)
			continue
		}
		for i := range shards {
			if shards[i].bucket == shards[run.place].bucket {
				one := t
				one.shard, one.part.Oldest = &shards[i], shards[i].oldest
				e.tasks = append(e.tasks, &one)
			}
		}
	}
}

// run runs all tasks in parallel. Tasks for one other node are sent in one request.
func (e *evaluation) run(ctx context.Context) {
	var all sync.WaitGroup
	elsewhere := make(map[quorate.NodeID][]*evaluationTask)
	for _, t := range e.tasks {
		if t.shard != nil {
			if l, ok := t.shard.base.(*remoteLayer); ok {
				elsewhere[l.node] = append(elsewhere[l.node], t)
				continue
			}
		}
		all.Go(func() {
			result, err := e.evaluateHere(ctx, t)
			if err != nil {
				e.router.logPanic(err)
				return
			}
			t.done(ctx, result)
		})
	}
	for _, tasks := range elsewhere {
		all.Go(func() { e.router.logPanic(e.evaluateThere(ctx, tasks)) })
	}
	all.Wait()
}

// done records the result of a task.
func (t *evaluationTask) done(ctx context.Context, result *kernel.Result) {
	t.result = result
	if result != nil {
		queryctx.ReadingOf(ctx).AddSamples(result.Samples.Counted)
	}
}

func (e *evaluation) evaluateHere(ctx context.Context, t *evaluationTask) (result *kernel.Result, err error) {
	defer workers.Recover(&err)
	if t.shard == nil {
		return e.overSeries(ctx, &t.part)
	}
	return e.router.evaluate(ctx, t.shard.evaluator(), e.tenant, &t.part, e.room)
}

// logPanic logs a panic that ended the evaluation of a query.
func (r *Router) logPanic(err error) {
	if p := (*workers.PanicError)(nil); errors.As(err, &p) {
		r.logger.Error("the evaluation of a query has ended with a panic", "err", err, "stack", string(p.Stack))
	}
}

// overSeries evaluates a plan over the merged series of all sets. It opens queriers for
// the plan's own range, because they find the samples of a few steps much faster than
// the query's own queriers.
func (e *evaluation) overSeries(ctx context.Context, plan *kernel.Plan) (_ *kernel.Result, err error) {
	mint, maxt := plan.Range()
	q, err := e.pinned.querier(e.tenant, mint, maxt)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, q.Close()) }()
	return plan.OverSeries(q.Select(ctx, false, &storage.SelectHints{Start: mint, End: maxt}, plan.Matchers...), e.room)
}

// answer joins the results of a plan's tasks.
func (e *evaluation) answer(ctx context.Context, of int, plan *kernel.Plan) *kernel.Answer {
	var places []*kernel.Result
	for _, t := range e.tasks {
		switch {
		case t.of != of:
			continue
		case t.result == nil:
			return nil
		}
		t.result.First = t.first
		places = append(places, t.result)
	}
	if kernel.MayCollide(places) {
		if collide, err := e.collide(ctx, plan); collide || err != nil {
			return nil
		}
	}
	answer, err := plan.Join(places)
	if err != nil {
		return nil
	}
	answer.Warnings.Merge(e.pinned.warnings)
	return answer
}

// collide reports whether series of a plan differ only in their type or unit. It reads
// their labels, but no samples.
func (e *evaluation) collide(ctx context.Context, plan *kernel.Plan) (_ bool, err error) {
	mint, maxt := plan.Range()
	q, err := e.pinned.querier(e.tenant, mint, maxt)
	if err != nil {
		return false, err
	}
	defer func() { err = errors.Join(err, q.Close()) }()
	return kernel.Collide(q.Select(ctx, false, &storage.SelectHints{Start: mint, End: maxt, Func: "series"}, slices.Clone(plan.Matchers)...))
}

// evaluator returns the evaluator of a shard on this node, or nil if there is none.
func (p *pinnedShard) evaluator() evaluator {
	here, ok := p.base.(localLayer)
	if !ok {
		return nil
	}
	e, _ := here.view.(evaluator)
	return e
}

// evaluates reports whether plans are evaluated in the shard's view.
func (p *pinnedShard) evaluates() bool {
	_, elsewhere := p.base.(*remoteLayer)
	return p.overlay == nil && (elsewhere || p.evaluator() != nil)
}

// stepRun is a run of steps that are evaluated in one place. The place is the index of
// the shard whose bucket has all samples, or one of the constants below.
type stepRun struct{ first, last, place int }

const (
	nowhere = -1 // there are no samples
	merged  = -2 // over the series of several sets
)

// stepsByPlace says where each step of a plan is evaluated.
func (p *pinned) stepsByPlace(plan *kernel.Plan) (runs []stepRun) {
	left := p.places()
	for step := range plan.Steps() {
		end := plan.Start + int64(step)*plan.Step - plan.Offset
		mint := end - plan.Window + 1
		for len(left) > 0 && left[0].end <= mint { // nor has it anything of a later step
			left = left[1:]
		}
		at := placeOf(left, mint, end)
		switch last := len(runs) - 1; {
		case last >= 0 && runs[last].place == at && runs[last].last == step-1:
			runs[last].last = step
		case at != nowhere:
			runs = append(runs, stepRun{step, step, at})
		}
	}
	return runs
}

// place is a shard, with the time range of its samples that are not hidden.
type place struct {
	start, end int64 // end exclusive
	bucket     quorate.BucketID
	shard      int
	evaluates  bool
}

// places lists the shards by the start of their time range.
func (p *pinned) places() []place {
	all := make([]place, len(p.shards))
	for i := range p.shards {
		s := &p.shards[i]
		all[i] = place{max(s.times.Start, s.oldest), s.times.End, s.bucket, i, s.evaluates()}
	}
	slices.SortStableFunc(all, func(a, b place) int { return cmp.Compare(a.start, b.start) })
	return all
}

// placeOf returns where the samples of a closed range are evaluated.
func placeOf(places []place, mint, maxt int64) int {
	found := -1
	for i := range places {
		at := &places[i]
		switch {
		case at.start > maxt:
			return shardOf(places, found)
		case at.end <= mint:
			continue
		case !at.evaluates || found >= 0 && places[found].bucket != at.bucket:
			return merged
		case found < 0:
			found = i
		}
	}
	return shardOf(places, found)
}

func shardOf(places []place, at int) int {
	if at < 0 {
		return nowhere
	}
	return places[at].shard
}
