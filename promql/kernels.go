package promql

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	upstream "github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/util/annotations"
	"github.com/prometheus/prometheus/util/stats"

	"github.com/quorate/quorate/internal/query/kernel"
)

// Kernels evaluate the parts of an expression that they support, and Prometheus' engine
// does the rest. The engine opens its querier after the query got its turn and before
// it looks for selectors in the statement. At that moment, each supported part is
// evaluated and replaced by a selector of its result.

// evaluator is a querier that evaluates plans where the samples are stored.
type evaluator interface {
	Evaluate(ctx context.Context, plan *kernel.Plan, room kernel.Room) (*kernel.Answer, error)
}

// kernelQuery is a query of Prometheus' engine with parts that kernels evaluate.
type kernelQuery struct {
	upstream.Query // the current attempt
	parts          *kernelParts
	closed         bool // Query is closed: a second Close would release its memory twice
	// begin prepares an attempt.
	begin   func(context.Context) (upstream.Query, *kernelParts, error)
	share   *share
	timeout time.Duration
	cancel  atomic.Pointer[context.CancelFunc]
}

// Exec evaluates the query.
func (q *kernelQuery) Exec(ctx context.Context) *upstream.Result {
	ctx, cancel := context.WithTimeout(ctx, q.timeout)
	defer cancel()
	q.cancel.Store(&cancel)
	result := new(upstream.Result)
	err := q.share.repeat(ctx, func(ctx context.Context) error {
		if q.closed {
			if err := q.next(ctx); err != nil {
				return err
			}
		}
		if result = q.attempt(ctx); result.Err != nil {
			q.closeAttempt()
		}
		return result.Err
	})
	if err != nil && !errors.Is(err, result.Err) {
		result = &upstream.Result{Err: err}
	}
	return result
}

// next replaces the current attempt with a new one.
func (q *kernelQuery) next(ctx context.Context) error {
	query, parts, err := q.begin(ctx)
	if err == nil {
		q.Query, q.parts, q.closed = query, parts, false
	}
	return err
}

func (q *kernelQuery) closeAttempt() {
	if !q.closed {
		q.closed = true
		q.Query.Close()
	}
}

func (q *kernelQuery) attempt(ctx context.Context) *upstream.Result {
	q.parts.ctx = ctx
	return q.Query.Exec(ctx)
}

// Cancel cancels the query.
func (q *kernelQuery) Cancel() {
	if cancel := q.cancel.Load(); cancel != nil {
		(*cancel)()
	}
}

// Close releases the memory of the result.
func (q *kernelQuery) Close() {
	defer q.share.release()
	q.closeAttempt()
}

// kernelParts is the data source of one attempt at a query: the storage and the results
// of kernels.
type kernelParts struct {
	storage.Queryable
	share     *share
	maxValues int
	metrics   *metrics
	off       bool
	// subqueryStep is the step of a subquery that has none.
	subqueryStep time.Duration

	statement *parser.EvalStmt
	samples   *stats.QuerySamples
	ctx       context.Context //nolint:containedctx // of Exec, because upstream opens its querier without a context
	results   map[*labels.Matcher]*stepSet
}

// Querier opens a querier and evaluates the parts that kernels support.
func (p *kernelParts) Querier(mint, maxt int64) (storage.Querier, error) {
	q, err := p.Queryable.Querier(mint, maxt)
	if err != nil {
		return nil, err
	}
	if e, ok := q.(evaluator); ok && !p.off && p.ctx != nil {
		p.results = make(map[*labels.Matcher]*stepSet)
		p.replace(e, p.find(&p.statement.Expr, stepsOf(p.statement, p.subqueryStep), nil))
	}
	by := "engine"
	if p.allTaken() {
		by = "kernels"
	}
	p.metrics.evaluations.WithLabelValues(by).Inc()
	return &kernelQuerier{q, p}, nil
}

// allTaken reports whether Prometheus' engine is left with at most plain selectors
// outside of aggregations.
func (p *kernelParts) allTaken() bool {
	all := true
	parser.Inspect(p.statement.Expr, func(n parser.Node, path []parser.Node) error {
		switch n := n.(type) {
		case *parser.MatrixSelector:
			all = false
		case *parser.VectorSelector:
			if len(path) > 0 && p.results[n.LabelMatchers[0]] == nil {
				_, aggregated := path[len(path)-1].(*parser.AggregateExpr)
				all = all && !aggregated
			}
		}
		return nil
	})
	return all
}

// kernelPart is a part of the statement that kernels may be able to evaluate.
type kernelPart struct {
	place *parser.Expr // in the statement
	at    steps
	plan  *expressionPlan
	// call is the histogram_quantile call around this part, or nil.
	call     *parser.Expr
	quantile float64
}

// find lists the largest parts of an expression that kernels may be able to evaluate.
func (p *kernelParts) find(place *parser.Expr, at steps, found []kernelPart) []kernelPart {
	if plan, ok := planOf(*place, at); ok {
		return append(found, kernelPart{place: place, at: at, plan: plan})
	}
	return p.findWithin(place, at, found)
}

// findWithin is find for the operands of an expression.
func (p *kernelParts) findWithin(place *parser.Expr, at steps, found []kernelPart) []kernelPart {
	before := len(found)
	switch n := (*place).(type) {
	case *parser.BinaryExpr:
		found = p.find(&n.RHS, at, p.find(&n.LHS, at, found))
	case *parser.Call:
		for i := range n.Args {
			argument := at
			if n.Args[i].Type() == parser.ValueTypeMatrix { // the engine counts only the results of a subquery
				argument.weight = 0
			}
			if !needsSelector(n.Func.Name, n.Args[i]) {
				found = p.find(&n.Args[i], argument, found)
			}
		}
		if q, ok := quantileOf(n); ok && len(found) == before+1 && found[before].place == &n.Args[1] {
			found[before].call, found[before].quantile = place, q
		}
	case *parser.AggregateExpr:
		found = p.find(&n.Expr, at, found)
		if len(found) == before+1 && found[before].place == &n.Expr {
			found[before].plan.limitTo(n)
		}
	case *parser.UnaryExpr:
		found = p.find(&n.Expr, at, found)
	case *parser.ParenExpr:
		found = p.find(&n.Expr, at, found)
	case *parser.StepInvariantExpr:
		found = p.find(&n.Expr, at.once(), found)
	case *parser.SubqueryExpr:
		if inside, ok := at.inside(n); ok {
			found = p.find(&n.Expr, inside, found)
		}
	}
	return found
}

// needsSelector reports whether a function uses its argument's selector itself: its
// labels, or the timestamps of the samples.
func needsSelector(function string, argument parser.Expr) bool {
	switch function {
	case "info":
		return true
	case "absent", "timestamp", "start_timestamp":
		if invariant, ok := argument.(*parser.StepInvariantExpr); ok {
			argument = invariant.Expr
		}
		_, ok := withoutBrackets(argument).(*parser.VectorSelector)
		return ok
	}
	return false
}

// replace replaces the evaluated parts by selectors of their results.
func (p *kernelParts) replace(by evaluator, parts []kernelPart) {
	for i := range parts {
		part := &parts[i]
		answer, err := by.Evaluate(p.ctx, &part.plan.Plan, p.share.room(p.maxValues))
		if err != nil { // the engine meets it again
			continue
		}
		for i := range answer.Series {
			answer.Series[i] = withAllSteps(answer.Series[i], part.plan.Steps())
		}
		if part.call != nil {
			if quantiles, ok := part.plan.quantiles(part.quantile, answer); ok {
				answer, part.place = quantiles, part.call
			}
		}
		*part.place = p.selectorOf(answer, part)
	}
}

// selectorOf returns a selector of a part's result.
func (p *kernelParts) selectorOf(answer *kernel.Answer, part *kernelPart) parser.Expr {
	plan, position := part.plan, (*part.place).PositionRange()
	set := &stepSet{Answer: answer, start: plan.Start, step: plan.Step, at: -1}
	if answer.Samples.Windows > 0 && plan.notCounter != nil {
		answer.Warnings.Add(plan.notCounter)
	}
	samples, start := answer.Samples, p.statement.Start.UnixMilli()
	results := set.values() // the engine counts them when it reads them
	p.samples.IncrementSamplesAtTimestamp(start, plan.weight*max(samples.Counted-results, 0))
	p.samples.IncrementSamplesReadAtTimestamp(start, max(samples.Read-results, 0))
	matcher := &labels.Matcher{Type: labels.MatchEqual, Name: "result"}
	p.results[matcher] = set
	// Add parentheses, because some functions treat a selector differently from other
	// expressions.
	return &parser.ParenExpr{PosRange: position, Expr: &parser.VectorSelector{
		LabelMatchers: []*labels.Matcher{matcher}, PosRange: position,
	}}
}

// kernelQuerier returns the results of kernels for their selectors, which have one
// special matcher, and the storage's data for all others.
type kernelQuerier struct {
	storage.Querier
	parts *kernelParts
}

// Select returns series.
func (q *kernelQuerier) Select(ctx context.Context, sorted bool, hints *storage.SelectHints, matchers ...*labels.Matcher) storage.SeriesSet {
	if len(matchers) == 1 {
		if set := q.parts.results[matchers[0]]; set != nil {
			if err := q.parts.share.read(len(set.Series)); err != nil {
				return storage.ErrSeriesSet(err)
			}
			return set
		}
	}
	set := q.Querier.Select(ctx, sorted, hints, matchers...)
	return &countedSet{SeriesSet: set, share: q.parts.share, steps: q.parts.steps()}
}

// steps returns the number of steps of the query.
func (p *kernelParts) steps() int {
	return int(p.statement.End.Sub(p.statement.Start)/max(p.statement.Interval, 1)) + 1
}

// notACounter returns the annotation for rate and increase over a metric that is not
// named like a counter.
func notACounter(name string, at parser.Expr) error {
	for _, suffix := range []string{"_total", "_sum", "_count", "_bucket"} {
		if len(name) >= len(suffix) && name[len(name)-len(suffix):] == suffix {
			return nil
		}
	}
	return annotations.NewPossibleNonCounterInfo(name, at.PositionRange())
}
