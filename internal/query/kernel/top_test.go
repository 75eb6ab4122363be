package kernel

import (
	"fmt"
	"math"
	"slices"
	"testing"

	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

// A row is selected if at some step fewer than Top values precede its own.
func TestRowsAreChosenByTheirBestStep(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		p := &Plan{Top: rapid.IntRange(1, 4).Draw(t, "top"), Bottom: rapid.Bool().Draw(t, "bottom")}
		steps := rapid.IntRange(1, 3).Draw(t, "steps")
		value := rapid.SampledFrom([]float64{1, 2, 3, 4, 5, -1, math.Inf(1), math.NaN(), Missing()})
		var rows []Row
		for range rapid.IntRange(0, 12).Draw(t, "rows") {
			rows = append(rows, Row{Partial: Partial{Values: rapid.SliceOfN(value, steps, steps).Draw(t, "row")}})
		}
		chosen := p.chooses(rows)
		for i := range rows {
			want := len(rows) <= p.Top
			for step := range steps {
				v, better := rows[i].Values[step], 0
				for _, other := range rows {
					o := other.Values[step]
					if o == o && (v != v || !p.Bottom && o > v || p.Bottom && o < v) {
						better++
					}
				}
				want = want || !IsMissing(v) && better < p.Top
			}
			require.Equal(t, want, chosen(i), "row %d of %v, top %d, bottom %t", i, rows, p.Top, p.Bottom)
		}
		p.Step, p.End = 1, int64(steps-1)
		series := make([]Series, len(rows))
		for i := range rows {
			series[i] = Series{Labels: labels.FromStrings("i", fmt.Sprint(i)), Values: rows[i].Values}
		}
		left := p.leaveTop(slices.Clone(series))
		for step := range steps {
			require.Equal(t, ranked(p, series, step), ranked(p, left, step), "step %d of %v", step, rows)
		}
	})
}

// ranked returns the Top values of a step, best first.
func ranked(p *Plan, series []Series, step int) (values []string) {
	var numbers []float64
	nans := 0
	for _, s := range series {
		switch v := s.Values[step]; {
		case IsMissing(v):
		case v != v:
			nans++
		default:
			numbers = append(numbers, v)
		}
	}
	slices.Sort(numbers)
	if !p.Bottom {
		slices.Reverse(numbers)
	}
	for _, v := range numbers {
		values = append(values, fmt.Sprint(v))
	}
	values = append(values, slices.Repeat([]string{"NaN"}, nans)...)
	return values[:min(len(values), p.Top)]
}

// Which of several equal values stays depends only on the labels, not on other steps.
func TestOfEqualValuesTheFirstAreLeft(t *testing.T) {
	rows := [][]float64{{1, 5}, {3, 1}, {3, 3}, {9, 3}, {3, 3}}
	for _, steps := range []int{1, 2} {
		p := &Plan{Top: 2, Step: 1, End: int64(steps - 1)}
		var series []Series
		for i, row := range rows {
			series = append(series, Series{Labels: labels.FromStrings("i", fmt.Sprint(i)), Values: row[:steps]})
		}
		var first []string
		for _, s := range p.leaveTop(series) {
			if !IsMissing(s.Values[0]) {
				first = append(first, s.Labels.Get("i"))
			}
		}
		require.Equal(t, []string{"1", "3"}, first)
	}
	require.Equal(t, []float64{1, 5}, rows[0], "the values of others were changed")
}

func TestNativeHistogramsAreLeftForTheEngineToJudge(t *testing.T) {
	rows := []Row{{Partial: Partial{Values: []float64{2}}}, {Partial: Partial{Values: []float64{3}}}, {Partial: None.partial(1)}}
	rows[2].addHistograms(0, []*histogram.FloatHistogram{{Count: 1}})
	chosen := (&Plan{Top: 1}).chooses(rows)
	require.Equal(t, []bool{false, true, true}, []bool{chosen(0), chosen(1), chosen(2)})
}
