package promql

import (
	"time"

	"github.com/prometheus/prometheus/promql/parser"
)

// steps are the times at which Prometheus' engine evaluates a part of a statement, in ms.
type steps struct {
	start, end, step int64
	lookback         int64
	subqueryStep     int64 // of a subquery that has none
	inSubquery       bool
	// weight is how often the engine counts a sample of the part in its statistics.
	weight int64
}

func stepsOf(s *parser.EvalStmt, subqueryStep time.Duration) steps {
	return steps{
		start: s.Start.UnixMilli(), end: s.End.UnixMilli(), step: max(s.Interval.Milliseconds(), 1),
		lookback: s.LookbackDelta.Milliseconds(), subqueryStep: subqueryStep.Milliseconds(), weight: 1,
	}
}

func (s steps) count() int64 { return (s.end-s.start)/s.step + 1 }

// once returns the steps of a part that is the same at each step.
func (s steps) once() steps {
	s.end, s.weight = s.start, s.weight*s.count()
	return s
}

// offsetOf returns the offset that the engine gives to a selector or a subquery, which may have
// an @. ok is false if that is not certain: within subqueries, the engine adjusts it several times.
func (s steps) offsetOf(offset time.Duration, at *int64) (ms int64, ok bool) {
	if at == nil {
		return offset.Milliseconds(), true
	}
	return offset.Milliseconds() + s.start - *at, !s.inSubquery
}

// inside returns the steps of a subquery's expression, as the engine's subqueryTimeRange does. ok
// is false if there are none, or if they are not certain.
func (s steps) inside(q *parser.SubqueryExpr) (in steps, ok bool) {
	offset, ok := s.offsetOf(q.OriginalOffset, q.Timestamp)
	in = s
	in.step, in.inSubquery = s.subqueryStep, true
	if q.Step != 0 {
		in.step = q.Step.Milliseconds()
	}
	if !ok || in.step <= 0 {
		return in, false
	}
	after := s.start - offset - q.Range.Milliseconds()
	if in.start = after / in.step * in.step; in.start <= after {
		in.start += in.step
	}
	in.end = s.start + (s.count()-1)*s.step - offset
	return in, in.start <= in.end
}
