package promql

import (
	"math"
	"slices"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"
	"github.com/prometheus/prometheus/promql/parser/posrange"

	"github.com/quorate/quorate/internal/query/kernel"
)

// expressionPlan is the plan of a part of an expression.
type expressionPlan struct {
	kernel.Plan
	position posrange.PositionRange
	// notCounter is the warning if there are samples; nil for none.
	notCounter error
	weight     int64 // see steps
}

// planOf returns the plan of an expression that kernels can evaluate. An expression
// that drops the name of more than one metric is left to Prometheus' engine, which then
// returns an error if the resulting series are equal.
func planOf(e parser.Expr, s steps) (*expressionPlan, bool) {
	p := &expressionPlan{position: e.PositionRange(), weight: s.weight}
	p.Start, p.End, p.Step = s.start, s.end, s.step
	p.Window, p.Oldest = s.lookback, math.MinInt64 // the storage applies its retention
	e = withoutBrackets(e)
	if a, ok := e.(*parser.AggregateExpr); ok {
		if p.Aggregation = aggregationOf(a.Op); p.Aggregation == kernel.None {
			return nil, false
		}
		p.Grouping, p.Without = a.Grouping, a.Without
		e = withoutBrackets(a.Expr)
	}
	if e = p.addOperations(e); e == nil {
		return nil, false
	}
	selector, ok := e.(*parser.VectorSelector)
	if call, isCall := e.(*parser.Call); isCall {
		selector, ok = p.setFunction(call)
	}
	if !ok || selector.Timestamp != nil && s.count() > 1 || selector.Anchored || selector.Smoothed {
		return nil, false
	}
	p.Matchers = selector.LabelMatchers
	p.Offset, ok = s.offsetOf(selector.OriginalOffset, selector.Timestamp)
	name, named := metricOf(p.Matchers)
	if !ok || p.DropsName() && !named {
		return nil, false
	}
	if p.Function == kernel.Rate || p.Function == kernel.Increase {
		p.notCounter = notACounter(name, e.(*parser.Call).Args[0])
	}
	return p, true
}

// maxTop is the maximum number of series per step that kernels select for topk and
// bottomk. They process a few hundred series at a time.
const maxTop = 100

// limitTo makes a plan leave out series that topk or bottomk does not select.
func (p *expressionPlan) limitTo(a *parser.AggregateExpr) {
	n, ok := a.Param.(*parser.NumberLiteral)
	if !ok || p.Aggregation != kernel.None || len(a.Grouping) > 0 || a.Without {
		return
	}
	chooses := a.Op == parser.TOPK || a.Op == parser.BOTTOMK
	if chooses && n.Val >= 1 && n.Val <= maxTop {
		p.Top, p.Bottom = int(n.Val), a.Op == parser.BOTTOMK
	}
}

func withoutBrackets(e parser.Expr) parser.Expr {
	for {
		p, ok := e.(*parser.ParenExpr)
		if !ok {
			return e
		}
		e = p.Expr
	}
}

// metricOf returns the metric name that a selector requires. ok is false without one.
func metricOf(matchers []*labels.Matcher) (name string, ok bool) {
	for _, m := range matchers {
		if m.Name == labels.MetricName && m.Type == labels.MatchEqual && m.Value != "" {
			return m.Value, true
		}
	}
	return "", false
}

// addOperations adds the operations with constants and returns their operand, or nil if
// kernels do not support it.
func (p *expressionPlan) addOperations(e parser.Expr) parser.Expr {
	for {
		b, ok := e.(*parser.BinaryExpr)
		if !ok {
			slices.Reverse(p.Operations) // the innermost operation comes first
			return e
		}
		operator, ok := operatorOf(b.Op)
		if !ok {
			return nil
		}
		o := kernel.Operation{Operator: operator, Bool: b.ReturnBool}
		left, leftIsNumber := withoutBrackets(b.LHS).(*parser.NumberLiteral)
		right, rightIsNumber := withoutBrackets(b.RHS).(*parser.NumberLiteral)
		switch {
		case leftIsNumber == rightIsNumber:
			return nil
		case leftIsNumber:
			o.Constant, o.ConstantFirst = left.Val, true
			e = withoutBrackets(b.RHS)
		default:
			o.Constant = right.Val
			e = withoutBrackets(b.LHS)
		}
		p.Operations = append(p.Operations, o)
	}
}

// setFunction sets the function and its window and returns its selector.
func (p *expressionPlan) setFunction(c *parser.Call) (*parser.VectorSelector, bool) {
	if p.Function = functionOf(c.Func.Name); p.Function == kernel.Newest {
		return nil, false
	}
	argument, number := c.Args[0], c.Args[len(c.Args)-1]
	if p.Function == kernel.QuantileOverTime {
		argument, number = number, argument
	}
	if len(c.Args) > 1 {
		n, ok := withoutBrackets(number).(*parser.NumberLiteral)
		if !ok || p.Function == kernel.QuantileOverTime && !(n.Val >= 0 && n.Val <= 1) { // Prometheus warns of others
			return nil, false
		}
		p.Parameter = n.Val
	}
	window, ok := argument.(*parser.MatrixSelector)
	if !ok {
		return nil, false
	}
	p.Window = window.Range.Milliseconds()
	selector, ok := window.VectorSelector.(*parser.VectorSelector)
	return selector, ok
}

// functionOf returns the kernel of a function, or Newest if there is none.
func functionOf(name string) kernel.Function {
	switch name {
	case "rate":
		return kernel.Rate
	case "increase":
		return kernel.Increase
	case "delta":
		return kernel.Delta
	case "sum_over_time":
		return kernel.SumOverTime
	case "count_over_time":
		return kernel.CountOverTime
	case "min_over_time":
		return kernel.MinOverTime
	case "max_over_time":
		return kernel.MaxOverTime
	case "last_over_time":
		return kernel.LastOverTime
	case "first_over_time":
		return kernel.FirstOverTime
	case "present_over_time":
		return kernel.PresentOverTime
	case "avg_over_time":
		return kernel.AverageOverTime
	case "stddev_over_time":
		return kernel.DeviationOverTime
	case "stdvar_over_time":
		return kernel.VarianceOverTime
	case "changes":
		return kernel.Changes
	case "resets":
		return kernel.Resets
	case "irate":
		return kernel.InstantRate
	case "idelta":
		return kernel.InstantDelta
	case "quantile_over_time":
		return kernel.QuantileOverTime
	case "deriv":
		return kernel.Derivative
	case "predict_linear":
		return kernel.PredictLinear
	}
	return kernel.Newest
}

func aggregationOf(op parser.ItemType) kernel.Aggregation {
	switch op {
	case parser.SUM:
		return kernel.Sum
	case parser.AVG:
		return kernel.Average
	case parser.COUNT:
		return kernel.Count
	case parser.GROUP:
		return kernel.Group
	case parser.MIN:
		return kernel.Min
	case parser.MAX:
		return kernel.Max
	}
	return kernel.None
}

func operatorOf(op parser.ItemType) (o kernel.Operator, ok bool) {
	switch op {
	case parser.ADD:
		return kernel.Add, true
	case parser.SUB:
		return kernel.Subtract, true
	case parser.MUL:
		return kernel.Multiply, true
	case parser.DIV:
		return kernel.Divide, true
	case parser.POW:
		return kernel.Power, true
	case parser.MOD:
		return kernel.Modulo, true
	case parser.EQLC:
		return kernel.Equal, true
	case parser.NEQ:
		return kernel.NotEqual, true
	case parser.GTR:
		return kernel.Greater, true
	case parser.LSS:
		return kernel.Less, true
	case parser.GTE:
		return kernel.GreaterOrEqual, true
	case parser.LTE:
		return kernel.LessOrEqual, true
	}
	return 0, false
}
