package kernel

import (
	"slices"

	"github.com/prometheus/prometheus/model/labels"
)

// groups collects the rows of series by group. The labels of each group are built once,
// at the end.
type groups struct {
	plan    *Plan
	steps   int
	rows    []keyedRow
	byKey   map[string]int
	last    int // the row of the previous series
	samples Samples
	states  []States
}

type keyedRow struct {
	Partial
	key    []byte // see Scanner.AppendKey
	series uint32 // a series of the group
}

func newGroups(plan *Plan, steps int) *groups {
	return &groups{plan: plan, steps: steps, byKey: make(map[string]int)}
}

// of returns the group with a key; series is a member of it.
func (g *groups) of(key []byte, series uint32) *Partial {
	if len(g.rows) > 0 && string(key) == string(g.rows[g.last].key) {
		return &g.rows[g.last].Partial
	}
	at, ok := g.byKey[string(key)]
	if !ok {
		at = len(g.rows)
		g.rows = slices.Grow(g.rows, 1)[:at+1]
		row := &g.rows[at]
		if row.Counts == nil {
			row.Partial = g.plan.Aggregation.partial(g.steps)
		} else {
			row.reset()
		}
		row.key, row.series = append(row.key[:0], key...), series
		g.byKey[string(key)] = at
	}
	g.last = at
	return &g.rows[at].Partial
}

// reset forgets all groups, and keeps their memory for others.
func (g *groups) reset() {
	g.rows, g.states = g.rows[:0], nil
	clear(g.byKey)
}

// merge adds other groups. These must be reset before their next use.
func (g *groups) merge(other *groups) {
	g.samples.Add(other.samples)
	g.states = append(g.states, other.states...)
	if len(g.rows) == 0 {
		g.rows, other.rows, g.byKey, other.byKey, g.last = other.rows, g.rows, other.byKey, g.byKey, other.last
		return
	}
	for i := range other.rows {
		r := &other.rows[i]
		g.of(r.key, r.series).merge(g.plan.Aggregation, &r.Partial, 0)
	}
}

func (g *groups) result(labelsOf func(series uint32) (labels.Labels, error)) (*Result, error) {
	r := &Result{Rows: make([]Row, len(g.rows)), Samples: g.samples, States: g.states}
	for i := range g.rows {
		ls, err := labelsOf(g.rows[i].series)
		if err != nil {
			return nil, err
		}
		r.Rows[i] = Row{Labels: ls, Partial: g.rows[i].Partial}
	}
	return r, nil
}
