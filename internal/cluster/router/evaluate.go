package router

import (
	"context"
	"errors"
	"slices"
	"sort"

	"github.com/prometheus/prometheus/storage"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/query/kernel"
	"github.com/quorate/quorate/internal/query/queryctx"
	"github.com/quorate/quorate/internal/query/resultcache"
	"github.com/quorate/quorate/internal/query/workers"
	"github.com/quorate/quorate/tsdbshard"
)

// A plan is evaluated where the samples are, set by set (PROTOCOL 25). A step whose window lies in
// one bucket is aggregated there, because each series is in only one shard. For the other steps,
// each set returns states of its series, which this node merges in order of time. If a plan has no
// states, this node joins the samples of each series instead.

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

// evaluation evaluates the plans of one query.
type evaluation struct {
	*querier
	room     kernel.Room
	segments []segment
}

// evaluationTask is what is evaluated of a plan in one place.
type evaluationTask struct {
	plan  *kernel.Plan // with the task's steps and slices
	first int          // step of the whole plan
	parts []segment
	there *remoteLayer // unless this node evaluates it
}

// manySegments is the number of segments from which a query is long.
const manySegments = 5

// Evaluate evaluates a plan over the views that the query has pinned. It is safe for concurrent use.
func (q *querier) Evaluate(ctx context.Context, plan *kernel.Plan, room kernel.Room) (*kernel.Answer, error) {
	e := &evaluation{querier: q, room: room, segments: q.pinned.segments()}
	// The room has the memory of the answer. What else was received is dropped, so the query may
	// receive as much again.
	defer q.pinned.remoteBytes.Store(q.pinned.remoteBytes.Load())
	answer, err := e.answer(ctx, plan)
	if q.router.logPanic(err); err != nil {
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

// answer evaluates a plan in all places and joins the results.
func (e *evaluation) answer(ctx context.Context, plan *kernel.Plan) (_ *kernel.Answer, err error) {
	defer workers.Recover(&err)
	places, err := e.results(ctx, plan)
	if err == nil && kernel.MayCollide(places) {
		err = e.checkCollisions(ctx, plan)
	}
	if err != nil {
		return nil, err
	}
	return plan.Join(ctx, e.router.workers, places, e.room)
}

// results returns the results of a plan's steps.
func (e *evaluation) results(ctx context.Context, plan *kernel.Plan) ([]*kernel.Result, error) {
	own, spanning := divideSteps(plan, e.segments)
	if len(spanning) > 0 && mergesStates(plan) {
		if merger := plan.Merger(ctx, spanning, e.room); e.isLong() || !merger.Dense() {
			attempt := *e
			attempt.room.TakeStates = merger.TakeStates
			// Native histograms and huge sums have no states, there may be too many, and a node of an
			// earlier version sends none.
			places, err := attempt.run(ctx, e.tasks(plan, own, merger), merger)
			if err == nil || ctx.Err() != nil {
				return places, err
			}
			e.router.logPanic(err)
		}
	}
	tasks := e.tasks(plan, own, nil)
	for _, run := range runsOf(spanning) {
		t := evaluationTask{plan: plan.Part(run.first, run.end), first: run.first}
		mint, maxt := t.plan.Range()
		from := sort.Search(len(e.segments), func(i int) bool { return e.segments[i].UpTo >= mint })
		for i := from; i < len(e.segments) && e.segments[i].After < maxt; i++ {
			t.parts = append(t.parts, e.segments[i].parts()...)
		}
		tasks = append(tasks, t)
	}
	return e.run(ctx, tasks, nil)
}

// mergesStates reports whether windows that span segments are evaluated from states. A merged sum may
// differ from Prometheus' in its last bits. That is not worth it for a window of less than a day.
func mergesStates(plan *kernel.Plan) bool {
	const day = 24 * 60 * 60 * 1000
	sums := plan.Function == kernel.SumOverTime || plan.Function == kernel.AverageOverTime
	return plan.Function.HasStates() && (!sums || plan.Window >= day)
}

func (e *evaluation) isLong() bool { return len(e.segments) >= manySegments }

// tasks returns the tasks of the segments in order of time: their own steps, and the states that a
// merger needs.
func (e *evaluation) tasks(plan *kernel.Plan, own []stepRun, merger *kernel.Merger) (tasks []evaluationTask) {
	for i := range e.segments {
		s, part := &e.segments[i], plan.Part(own[i].first, own[i].end)
		part.Oldest, part.Long = s.After+1, e.isLong()
		if merger != nil {
			part.Slices = merger.Slices(s.Slice)
		}
		if part.Steps() == 0 && len(part.Slices) == 0 {
			continue
		}
		parts := s.parts()
		for j := range parts {
			there, _ := parts[j].base().(*remoteLayer)
			tasks = append(tasks, evaluationTask{plan: part, first: own[i].first, parts: parts[j : j+1], there: there})
		}
	}
	return tasks
}

// run runs tasks, a few at a time on each node, and passes their states to a merger in order.
func (e *evaluation) run(ctx context.Context, tasks []evaluationTask, merger *kernel.Merger) (places []*kernel.Result, err error) {
	byNode := make(map[quorate.NodeID][]*evaluationTask)
	for i := range tasks {
		byNode[tasks[i].node()] = append(byNode[tasks[i].node()], &tasks[i])
	}
	results := make(map[quorate.NodeID]*workers.Ahead[*kernel.Result], len(byNode))
	for node, list := range byNode {
		if list[0].there != nil {
			results[node] = e.evaluateThere(ctx, list)
			defer results[node].Stop()
		}
	}
	if here := byNode[quorate.NodeID{}]; len(here) > 0 {
		e.prefetchTasks(ctx, here)
		own := workers.NewAhead(ctx, len(here), kernel.Ahead, func(ctx context.Context, i int) (*kernel.Result, error) {
			return e.evaluateHere(ctx, here[i])
		})
		defer own.Stop()
		results[quorate.NodeID{}] = own
	}
	keep := func(result *kernel.Result) {
		queryctx.ReadingOf(ctx).AddSamples(result.Samples.Counted)
		places = append(places, result)
	}
	for i := range tasks {
		t := &tasks[i]
		result, err := results[t.node()].Next()
		if err == nil && merger != nil {
			err = merger.Add(t.parts[0].Slice, result.States)
		}
		if err != nil {
			return nil, err
		}
		result.First, result.States = t.first, nil
		keep(result)
	}
	if merger == nil {
		return places, nil
	}
	result, err := merger.Result()
	if err != nil {
		return nil, err
	}
	keep(result)
	return places, nil
}

// node returns the node that evaluates a task, or zero for this one.
func (t *evaluationTask) node() (here quorate.NodeID) {
	if t.there == nil {
		return here
	}
	return t.there.node
}

func (e *evaluation) evaluateHere(ctx context.Context, t *evaluationTask) (*kernel.Result, error) {
	if view := t.parts[0].evaluator(); view != nil && len(t.parts) == 1 {
		return e.router.evaluate(ctx, view, e.tenant, t.plan, e.room)
	}
	return e.evaluateJoined(ctx, t.plan, t.parts)
}

// checkCollisions returns kernel.ErrNotTaken if series of a plan differ only in their type or
// unit. It reads their labels, but no samples.
func (e *evaluation) checkCollisions(ctx context.Context, plan *kernel.Plan) (err error) {
	if plan.Function == kernel.Listed {
		return kernel.TypeAndUnit
	}
	mint, maxt := plan.Range()
	q, err := e.pinned.querier(e.tenant, mint, maxt)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, q.Close()) }()
	collide, err := kernel.Collide(q.Select(ctx, false, &storage.SelectHints{Start: mint, End: maxt, Func: "series"}, slices.Clone(plan.Matchers)...))
	if collide {
		return kernel.TypeAndUnit
	}
	return err
}
