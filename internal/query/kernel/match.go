package kernel

import (
	"fmt"
	"slices"

	"github.com/prometheus/prometheus/model/labels"
)

// Match is a many-to-one operation under an aggregation:
//
//	aggregation by (labels) ( plan operator on (labels) group_left (labels) right )
//
// It aggregates the rows of each place as they are. So the series of the left side, which may be
// many, never become an answer with all steps.
type Match struct {
	// Right has the same steps as the plan.
	Right *Plan
	// Operator is no comparison.
	Operator Operator
	// On are the labels that must be equal. Include are those that are copied from the right.
	On, Include []string
	// Aggregation, Grouping and Without are those of a Plan.
	Aggregation Aggregation
	Grouping    []string
	Without     bool
}

// For these cases, Prometheus' engine may return an error.
var errAmbiguous = fmt.Errorf("a match that may be ambiguous: %w", ErrNotTaken)

// partner is a series of the right side.
type partner struct {
	values   []float64
	included labels.Labels
	key      string // of the included labels that are in the group's
}

// Join returns the answer from the results of a plan without an aggregation, which drops the name,
// and the answer of the right side.
func (m *Match) Join(plan *Plan, places []*Result, right *Answer, room Room) (*Answer, error) {
	outer := &Plan{Start: plan.Start, End: plan.End, Step: plan.Step, Aggregation: m.Aggregation, Grouping: m.Grouping, Without: m.Without}
	j := matching{Match: m, on: newGrouper(m.On, false), groups: labelGroups{grouper: newGrouper(outer.Labels())}, steps: plan.Steps()}
	if err := j.index(right); err != nil {
		return nil, err
	}
	rows := growing{Room: room, steps: j.steps}
	for _, place := range places {
		j.result.Samples.Add(place.Samples)
		j.result.Warnings.Merge(place.Warnings)
		for i := range place.Rows {
			if err := j.add(&place.Rows[i], place.First+place.Rows[i].First); err != nil {
				return nil, err
			}
		}
		if err := rows.to(len(j.result.Rows)); err != nil {
			return nil, err
		}
	}
	answer, err := outer.Join([]*Result{&j.result}, room)
	if err == nil {
		answer.Right = right.Samples
		answer.Warnings.Merge(right.Warnings)
	}
	return answer, err
}

// matching is a Match under way.
type matching struct {
	*Match
	on       grouper
	partners map[string][]partner
	groups   labelGroups
	steps    int
	result   Result
	key      []byte // scratch space
}

// index sorts the right side by the labels that must be equal.
func (j *matching) index(right *Answer) error {
	j.partners = make(map[string][]partner, len(right.Series))
	include := newGrouper(j.Include, false)
	taken := make(map[string][]bool) // the steps of the keys with several series
	for _, s := range right.Series {
		if s.Histograms != nil {
			return errHistograms
		}
		p, key := partner{values: s.Values, included: include.labelsOf(s.Labels)}, string(j.on.keyOf(s.Labels))
		p.key = string(j.groups.keyOf(p.included))
		j.partners[key] = append(j.partners[key], p)
		switch all := j.partners[key]; len(all) {
		case 1:
			continue
		case 2:
			taken[key] = make([]bool, j.steps)
			take(taken[key], all[0].values)
		}
		if !take(taken[key], p.values) {
			return errAmbiguous
		}
	}
	return nil
}

// take marks the steps that have a value, and reports whether all were free.
func take(taken []bool, values []float64) bool {
	for step, v := range values {
		if isThere(v) && taken[step] {
			return false
		}
		taken[step] = taken[step] || isThere(v)
	}
	return true
}

// add adds a row of the left side, which begins at a step.
func (j *matching) add(left *Row, first int) error {
	switch {
	case left.Histograms != nil:
		return errHistograms
	case slices.ContainsFunc(j.Include, left.Labels.Has): // to replace it may make two series equal
		return errAmbiguous
	}
	for _, p := range j.partners[string(j.on.keyOf(left.Labels))] {
		var group *Row
		for i, right := range p.values[first : first+len(left.Values)] {
			if IsMissing(right) || IsMissing(left.Values[i]) {
				continue
			}
			if group == nil {
				group = j.groupOf(left.Labels, &p)
			}
			group.addValue(j.Aggregation, first+i, Operation{Operator: j.Operator, Constant: right}.of(left.Values[i]))
		}
	}
	return nil
}

func (j *matching) groupOf(left labels.Labels, p *partner) *Row {
	j.key = append(append(j.key[:0], j.groups.keyOf(left)...), p.key...)
	n := j.groups.number(j.key)
	if n == len(j.result.Rows) {
		b := labels.NewBuilder(left)
		p.included.Range(func(l labels.Label) { b.Set(l.Name, l.Value) })
		j.result.Rows = append(j.result.Rows, Row{Labels: j.groups.labelsOf(b.Labels()), Partial: j.Aggregation.partial(j.steps)})
	}
	return &j.result.Rows[n]
}
