package kernel

import "slices"

// top reports which rows have one of the Plan.Top values of a step, including ties.
// Numbers take precedence over NaN.
func (p *Plan) top(rows [][]float64) []bool {
	chosen := make([]bool, len(rows))
	if len(rows) == 0 {
		return chosen
	}
	best := make([]float64, 0, p.Top)
	for step := range rows[0] {
		best = p.best(best, rows, step)
		for i, row := range rows {
			switch v := row[step]; {
			case IsMissing(v):
			case len(best) < p.Top:
				chosen[i] = true
			case v == best[0] || p.precedes(v, best[0]):
				chosen[i] = true
			}
		}
	}
	return chosen
}

// best returns the Plan.Top numbers of a step, worst first. It overwrites to.
func (p *Plan) best(to []float64, rows [][]float64, step int) []float64 {
	to = to[:0]
	for _, row := range rows {
		if v := row[step]; v == v {
			to = p.keepBest(to, v)
		}
	}
	return to
}

// keepBest adds a value to the best ones, whose first element is the worst.
func (p *Plan) keepBest(best []float64, v float64) []float64 {
	if len(best) == p.Top {
		if !p.precedes(v, best[0]) {
			return best
		}
		best = slices.Delete(best, 0, 1)
	}
	at, _ := slices.BinarySearchFunc(best, v, func(have, v float64) int {
		if p.precedes(v, have) {
			return -1
		}
		return 1
	})
	return slices.Insert(best, at, v)
}

func (p *Plan) precedes(a, b float64) bool {
	if p.Bottom {
		return a < b
	}
	return a > b
}

// chooses returns which rows to keep: those with one of the Plan.Top values of a step,
// or all if Top is 0. Rows with native histograms stay, because Prometheus' engine must
// select among them.
func (p *Plan) chooses(rows []Row) func(row int) bool {
	if p.Top == 0 || len(rows) <= p.Top {
		return func(int) bool { return true }
	}
	values := make([][]float64, len(rows))
	for i := range rows {
		values[i] = rows[i].Values
	}
	chosen := p.top(values)
	return func(row int) bool { return chosen[row] || rows[row].Histograms != nil }
}
