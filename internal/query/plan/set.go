package plan

import (
	"cmp"
	"context"
	"slices"

	"github.com/prometheus/prometheus/model/labels"
	upstream "github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/quorate/quorate/internal/query/kernel"
)

// presence says at which steps any of some rows has a value.
type presence struct {
	span
	marks []bool
}

func presenceOf(t *task, rows []row) (p presence, err error) {
	if len(rows) == 0 {
		return p, nil
	}
	p.span = livesOf(rows)
	if err := t.reserve(p.count()); err != nil {
		return p, err
	}
	p.marks = make([]bool, p.count())
	for i := range rows {
		r := &rows[i]
		marks := p.marks[r.First-p.first:][:len(r.Values)]
		for j, v := range r.Values {
			if !kernel.IsMissing(v) {
				marks[j] = true
			}
		}
		for j, h := range r.Histograms {
			marks[j] = marks[j] || h != nil
		}
	}
	return p, nil
}

func (p *presence) has(step int) bool {
	return step >= p.first && step < p.end && p.marks[step-p.first]
}

// filter returns a row at the steps that have a mark, or at those that have none. Mostly they are
// one run, whose values need no copy.
func (p *presence) filter(r *row, marked bool) row {
	s := lifeOf(r)
	for s.first < s.end && p.has(s.first) != marked {
		s.first++
	}
	for s.first < s.end && p.has(s.end-1) != marked {
		s.end--
	}
	if known := s.both(p.span); known.count() == 0 || !slices.Contains(p.marks[known.first-p.first:known.end-p.first], !marked) {
		return cut(r, s)
	}
	out := newRow(r.Labels, s)
	for step := s.first; step < s.end; step++ {
		if p.has(step) == marked {
			put(&out, step, valueAt(r, step), histogramAt(r, step))
		}
	}
	return out
}

// setOperation is and, or, or unless.
type setOperation struct {
	op parser.ItemType
	on grouping
}

func (o setOperation) evaluate(ctx context.Context, t *task, in [][]row) ([]row, error) {
	left, right := in[0], in[1]
	if o.op != parser.LOR {
		return o.filter(ctx, t, left, right, o.op == parser.LAND)
	}
	rest, err := o.filter(ctx, t, right, left, false)
	if err != nil || len(rest) == 0 {
		return left, err
	}
	return distinct(ctx, t, slices.Concat(left, rest), never)
}

// filter returns rows at the steps at which they have a partner, or at those at which they have none.
func (o setOperation) filter(ctx context.Context, t *task, rows, others []row, matched bool) ([]row, error) {
	partners, err := o.on.divide(ctx, t, others)
	if err != nil {
		return nil, err
	}
	present := make([]presence, len(partners.members))
	err = each(ctx, t, len(present), stepsIn(others), func(_ *noScratch, g int) (err error) {
		present[g], err = presenceOf(t, partners.members[g])
		return err
	})
	if err != nil {
		return nil, err
	}
	keys, err := o.on.keysOf(ctx, t, rows)
	if err != nil {
		return nil, err
	}
	return mapRows(ctx, t, rows, func(_ *noScratch, i int) (row, error) {
		switch g, found := partners.numbers[keys[i]]; {
		case found:
			return present[g].filter(&rows[i], matched), nil
		case matched:
			return row{}, nil
		}
		return rows[i], nil
	})
}

// absence is absent and absent_over_time.
type absence struct{ labels labels.Labels }

// absenceOf takes the labels that Prometheus derives from the selector of a call.
func absenceOf(c *parser.Call) absence {
	result, _ := upstream.FunctionCalls["absent"]([]upstream.Vector{nil}, nil, c.Args, new(upstream.EvalNodeHelper))
	return absence{result[0].Metric}
}

func (a absence) evaluate(_ context.Context, t *task, in [][]row) ([]row, error) {
	present, err := presenceOf(t, in[0])
	if err = cmp.Or(err, t.reserve(2*valueBytes*t.count())); err != nil {
		return nil, err
	}
	ones := row{Labels: a.labels, Values: slices.Repeat([]float64{1}, t.count())}
	return withoutEmpty([]row{present.filter(&ones, false)}), nil
}
