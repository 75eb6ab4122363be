package kernel

import (
	"slices"

	"github.com/prometheus/prometheus/model/labels"
)

// merge merges the rows of several places. The result may share memory with the input,
// which does not change.
func (p *Plan) merge(places []*Result, room Room) ([]Row, error) {
	steps := p.Steps()
	if len(places) == 1 && places[0].covers(steps) {
		return places[0].Rows, nil
	}
	m := merging{aggregation: p.Aggregation, steps: steps, room: room}
	for _, r := range places {
		if err := m.add(r); err != nil {
			return nil, err
		}
	}
	return m.rows, nil
}

// merging merges rows with equal labels.
type merging struct {
	aggregation Aggregation
	steps       int
	room        Room
	rows        []Row
	given       []bool // for each row, whether it is an unchanged input row

	byLabels map[string]int // positions of the first rows
	key      []byte
}

// add adds the result of a place. Each of its rows belongs to another group.
func (m *merging) add(r *Result) error {
	known, next := len(m.rows), 0 // the groups of all places usually have the same order
	for i := range r.Rows {
		row := &r.Rows[i]
		if next >= known || !labels.Equal(m.rows[next].Labels, row.Labels) {
			next = m.find(row.Labels, known)
		}
		if next == known {
			if err := m.append(row, r); err != nil {
				return err
			}
			continue
		}
		if m.given[next] {
			m.rows[next].Partial, m.given[next] = m.rows[next].clone(), false
		}
		m.rows[next].merge(m.aggregation, &row.Partial, r.First+row.First)
		next++
	}
	return nil
}

// find returns which of the first rows has the given labels, or the number of those
// rows.
func (m *merging) find(ls labels.Labels, known int) int {
	if known == 0 {
		return 0
	}
	if m.byLabels == nil {
		m.byLabels = make(map[string]int, known)
	}
	for i := len(m.byLabels); i < known; i++ {
		m.key = m.rows[i].Labels.Bytes(m.key)
		m.byLabels[string(m.key)] = i
	}
	m.key = ls.Bytes(m.key)
	if at, ok := m.byLabels[string(m.key)]; ok {
		return at
	}
	return known
}

// valuesPerStep is how many values take the memory that a Room reserves for a step of an answer.
const valuesPerStep = 6

func (m *merging) append(row *Row, of *Result) error {
	whole := row.steps() == m.steps
	if whole {
		m.rows = append(m.rows, *row)
	} else {
		if err := m.room.Reserve(1, m.steps/valuesPerStep); err != nil {
			return err
		}
		m.rows = append(m.rows, Row{Labels: row.Labels, Partial: m.aggregation.partial(m.steps)})
		m.rows[len(m.rows)-1].merge(m.aggregation, &row.Partial, of.First+row.First)
	}
	m.given = append(m.given, whole)
	return nil
}

// Splice joins results for separate steps of a plan.
func (p *Plan) Splice(parts []*Result) *Result {
	rows, _ := p.merge(parts, Room{}) // which has no limit
	r := &Result{Rows: rows, Filled: make([]bool, p.Steps())}
	for _, part := range parts {
		r.Samples.Add(part.Samples)
		r.Variant.add(part.Variant)
		copy(r.Filled[part.First:], part.Filled)
	}
	return r
}

// Part returns the plan for the steps from one to another, end exclusive. They may be none.
func (p *Plan) Part(from, to int) *Plan {
	part := *p
	part.Start, part.End = p.Start+int64(from)*p.Step, p.Start+int64(to-1)*p.Step
	return &part
}

// Part returns the result for the steps from one to another, end exclusive. It shares
// memory with r. It counts no samples, and one window if any of its steps is filled: an
// annotation depends on that.
func (r *Result) Part(from, to int) *Result {
	part := &Result{Rows: r.Rows, Filled: r.Filled[from:to]}
	if slices.Contains(part.Filled, true) {
		part.Samples.Windows, part.Variant = 1, r.Variant
	}
	if to-from == len(r.Filled) {
		return part
	}
	part.Rows = make([]Row, 0, len(r.Rows))
	for i := range r.Rows {
		if p := r.Rows[i].part(from, to); !p.empty() {
			part.Rows = append(part.Rows, Row{Labels: r.Rows[i].Labels, Partial: p})
		}
	}
	return part
}
