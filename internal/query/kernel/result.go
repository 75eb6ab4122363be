package kernel

import (
	"slices"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/util/annotations"
)

// Result is the result of a plan in one place, such as one ReplicaSet.
type Result struct {
	Rows    []Row
	Samples Samples
	// Filled reports for each step whether a window had enough floats for the function,
	// even if an operation dropped the value. Only the results of Run, Part and Splice
	// have it.
	Filled []bool
	// Variant is that of the series that were read, if the plan drops it. It may include
	// series of other steps.
	Variant Variant
	// First is the position of the rows' first step in the whole plan.
	First int
	// Warnings are the warnings of a storage's series.
	Warnings annotations.Annotations
	// States are those of Plan.Slices.
	States []States
}

// Row is a group's partial with its labels.
type Row struct {
	Labels labels.Labels
	Partial
	// First is the position of the row's first step among those of its result. Only a Merger
	// sets it, for series that live much shorter than the query.
	First int
}

// put sets a step of a row without an aggregation, after all steps that it has. It returns
// how many steps it has added.
func (r *Row) put(step int, v float64) (added int) {
	if len(r.Values) == 0 {
		r.First = step
	}
	added = step + 1 - r.First - len(r.Values)
	for range added - 1 {
		r.Values = append(r.Values, Missing())
	}
	r.Values = append(r.Values, v)
	return added
}

// HasHistograms reports whether the result has native histograms.
func (r *Result) HasHistograms() bool {
	return slices.ContainsFunc(r.Rows, func(row Row) bool { return row.Histograms != nil })
}

// Join returns the answer from the results of several places. No two of them may have
// the same series at the same step, and no series may Collide. Series are ordered by their labels.
func (p *Plan) Join(places []*Result, room Room) (*Answer, error) {
	answer := new(Answer)
	for _, r := range places {
		answer.Samples.Add(r.Samples)
		answer.Warnings.Merge(r.Warnings)
	}
	rows, err := p.merge(places, room)
	if err != nil {
		return nil, err
	}
	answer.Series = make([]Series, 0, len(rows))
	for i := range rows {
		values, err := rows[i].finish(p.Aggregation)
		if err != nil {
			return nil, err
		}
		histograms, err := rows[i].finishHistograms(p.Aggregation)
		if err != nil {
			return nil, err
		}
		if values != nil {
			answer.Series = append(answer.Series, Series{rows[i].Labels, 0, values, histograms})
		}
	}
	slices.SortFunc(answer.Series, func(a, b Series) int { return labels.Compare(a.Labels, b.Labels) })
	return answer, nil
}

// covers reports whether each row has all steps.
func (r *Result) covers(steps int) bool {
	return !slices.ContainsFunc(r.Rows, func(row Row) bool { return row.steps() != steps })
}

// Answer is the final result of a plan.
type Answer struct {
	Series   []Series
	Samples  Samples
	Warnings annotations.Annotations
}
