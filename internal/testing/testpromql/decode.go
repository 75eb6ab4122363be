package testpromql

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"

	jsoniter "github.com/json-iterator/go"
	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql"
)

// jsonRow is a series of a vector or of a matrix. Its floats are no model.SamplePair, which is slow to decode.
type jsonRow struct {
	Metric     map[string]string
	Value      *[2]json.Number
	Values     [][2]json.Number
	Histogram  *model.SampleHistogramPair
	Histograms []model.SampleHistogramPair
}

// DecodeAnswer reads a vector, a matrix or a failed evaluation from a response of the query API. Other
// failures are errors. A matrix keeps its order, because Prometheus sorts that of a range query.
func DecodeAnswer(body []byte) (Answer, error) {
	var response struct {
		ErrorType, Error string
		Warnings, Infos  []string
		Data             struct {
			ResultType string
			Result     []jsonRow
		}
	}
	if err := jsoniter.Unmarshal(body, &response); err != nil {
		return Answer{}, err
	}
	if response.ErrorType == "execution" {
		return Answer{Err: errors.New(response.Error)}, nil
	}
	if response.Data.ResultType == "" {
		return Answer{}, fmt.Errorf("the response has no result: %s", body)
	}
	a := Answer{Annotations: comparableAnnotations(response.Warnings, response.Infos)}
	for _, r := range response.Data.Result {
		row, err := r.row()
		if err != nil {
			return Answer{}, err
		}
		a.Series = append(a.Series, row)
	}
	if response.Data.ResultType == "vector" {
		slices.SortFunc(a.Series, compareRows)
	}
	return a, nil
}

func (r jsonRow) row() (Row, error) {
	if r.Value != nil {
		r.Values = append(r.Values, *r.Value)
	}
	if r.Histogram != nil {
		r.Histograms = append(r.Histograms, *r.Histogram)
	}
	row := Row{Metric: labels.FromMap(r.Metric), Floats: make([]promql.FPoint, len(r.Values))}
	for i, pair := range r.Values {
		seconds, errTime := pair[0].Float64()
		v, errValue := pair[1].Float64()
		if err := errors.Join(errTime, errValue); err != nil {
			return Row{}, err
		}
		row.Floats[i] = promql.FPoint{T: int64(math.Round(1000 * seconds)), F: v}
	}
	for _, p := range r.Histograms {
		numbers := []float64{float64(p.Histogram.Count), float64(p.Histogram.Sum)}
		for _, b := range p.Histogram.Buckets {
			numbers = append(numbers, float64(b.Lower), float64(b.Upper), float64(b.Count))
		}
		row.Histograms = append(row.Histograms, HistogramPoint{int64(p.Timestamp), numbers})
	}
	return row, nil
}
