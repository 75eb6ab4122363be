package testpromql

import (
	"fmt"
	"math"
	"regexp"
	"slices"
	"time"

	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"
)

// NewOracle returns Prometheus' engine, without limits.
func NewOracle() promql.QueryEngine {
	return promql.NewEngine(promql.EngineOpts{
		MaxSamples: math.MaxInt32, Timeout: time.Hour, EnableAtModifier: true, EnableNegativeOffset: true,
		NoStepSubqueryIntervalFn: func(int64) int64 { return time.Minute.Milliseconds() },
		Parser:                   parser.NewParser(parser.Options{EnableExperimentalFunctions: true}),
	})
}

// Answer is what a client sees of a result.
type Answer struct {
	Err         error
	Annotations []string
	Series      []Row // sorted
	// Narrowed means that a join may have skipped series without a partner, and their annotations.
	Narrowed bool
}

// Row is a series of an Answer.
type Row struct {
	Metric     labels.Labels
	Floats     []promql.FPoint
	Histograms []HistogramPoint
}

// HistogramPoint is a native histogram as the API shows it.
type HistogramPoint struct {
	T int64
	// Numbers are the count and the sum, and then the bounds and the count of each bucket that is not empty.
	Numbers []float64
}

// AnswerOf copies the vector or matrix that an expression has given.
func AnswerOf(expression string, result *promql.Result) Answer {
	a := Answer{Err: result.Err, Annotations: AnnotationsOf(expression, result)}
	matrix, _ := result.Value.(promql.Matrix)
	for _, s := range matrix {
		row := Row{Metric: s.Metric, Floats: slices.Clone(s.Floats)}
		for _, p := range s.Histograms {
			row.Histograms = append(row.Histograms, histogramPoint(p.T, p.H))
		}
		a.Series = append(a.Series, row)
	}
	vector, _ := result.Value.(promql.Vector)
	for _, s := range vector {
		if s.H == nil {
			a.Series = append(a.Series, Row{Metric: s.Metric, Floats: []promql.FPoint{{T: s.T, F: s.F}}})
		} else {
			a.Series = append(a.Series, Row{Metric: s.Metric, Histograms: []HistogramPoint{histogramPoint(s.T, s.H)}})
		}
	}
	slices.SortFunc(a.Series, compareRows)
	return a
}

func compareRows(a, b Row) int { return labels.Compare(a.Metric, b.Metric) }

func histogramPoint(t int64, h *histogram.FloatHistogram) HistogramPoint {
	numbers := append(make([]float64, 0, 5+3*len(h.PositiveBuckets)), h.Count, h.Sum)
	for it := h.AllBucketIterator(); it.Next(); {
		if b := it.At(); b.Count != 0 {
			numbers = append(numbers, b.Lower, b.Upper, b.Count)
		}
	}
	return HistogramPoint{t, numbers}
}

// AnnotationsOf returns the warnings and infos of a result as a client reads them.
func AnnotationsOf(expression string, r *promql.Result) []string {
	return comparableAnnotations(r.Warnings.AsStrings(expression, 0, 0))
}

func comparableAnnotations(warnings, infos []string) []string {
	slices.Sort(warnings)
	slices.Sort(infos)
	all := slices.Concat(warnings, infos)
	for i := range all {
		all[i] = forcedSamples.ReplaceAllString(all[i], "")
	}
	return all
}

// forcedSamples is the count in the info that buckets were made monotonic. That of
// Prometheus doubles at every step, because the info is merged with itself.
var forcedSamples = regexp.MustCompile(`over -?\d+ samples`)

var sums = regexp.MustCompile(`\b((sum|avg|stddev|stdvar)[ (]|(sum|avg)_over_time)`)

// HasSum reports whether the last bits of an expression depend on the order of additions.
func HasSum(expression string) bool { return sums.MatchString(expression) }

// Difference describes the first difference of two answers to an expression, or returns "". Only the
// last bits of sums may differ.
func Difference(expression string, got, want Answer) string {
	if got.Narrowed {
		want.Annotations = slices.DeleteFunc(slices.Clone(want.Annotations), func(s string) bool { return !slices.Contains(got.Annotations, s) })
	}
	switch {
	case got.Err != nil && want.Err != nil: // which series an error names depends on their order
		return ""
	case got.Err != nil || want.Err != nil:
		return fmt.Sprintf("error %v, want %v", got.Err, want.Err)
	case !slices.Equal(got.Annotations, want.Annotations):
		return fmt.Sprintf("annotations %q, want %q", got.Annotations, want.Annotations)
	}
	rounds := HasSum(expression)
	equal := func(a, b float64) bool {
		return a == b || math.IsNaN(a) && math.IsNaN(b) || rounds && math.Abs(a-b)/max(math.Abs(a), math.Abs(b), 1e-3) <= 1e-9
	}
	for i := range min(len(got.Series), len(want.Series)) {
		if d := rowDifference(got.Series[i], want.Series[i], equal); d != "" {
			return d
		}
	}
	if len(got.Series) != len(want.Series) {
		return fmt.Sprintf("%d series, want %d", len(got.Series), len(want.Series))
	}
	return ""
}

func rowDifference(got, want Row, equal func(a, b float64) bool) string {
	if !labels.Equal(got.Metric, want.Metric) || len(got.Floats) != len(want.Floats) || len(got.Histograms) != len(want.Histograms) {
		return fmt.Sprintf("%v, want %v", got, want)
	}
	for k, p := range want.Floats {
		if got.Floats[k].T != p.T || !equal(got.Floats[k].F, p.F) {
			return fmt.Sprintf("%v has %v, want %v", want.Metric, got.Floats[k], p)
		}
	}
	for k, p := range want.Histograms {
		if got.Histograms[k].T != p.T || !slices.EqualFunc(got.Histograms[k].Numbers, p.Numbers, equal) {
			return fmt.Sprintf("%v has %v, want %v", want.Metric, got.Histograms[k], p)
		}
	}
	return ""
}
