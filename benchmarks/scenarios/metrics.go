package main

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"slices"

	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"
)

// metrics returns what the server exposes, by name.
func (s *server) metrics(ctx context.Context) (map[string]*dto.MetricFamily, error) {
	text, err := s.call(ctx, http.MethodGet, s.http+"/metrics", nil)
	if err != nil {
		return nil, err
	}
	parser := expfmt.NewTextParser(model.UTF8Validation)
	families, err := parser.TextToMetricFamilies(bytes.NewReader(text))
	if err != nil {
		return nil, fmt.Errorf("metrics of %s: %w", s.name, err)
	}
	return families, nil
}

// sum adds up the metrics of a family that have a label of each value: their values, and of
// histograms the number of observations. An empty value selects all.
func sum(family *dto.MetricFamily, values ...string) (total float64) {
	for _, m := range family.GetMetric() {
		lacks := func(value string) bool {
			return value != "" && !slices.ContainsFunc(m.GetLabel(), func(l *dto.LabelPair) bool { return l.GetValue() == value })
		}
		if !slices.ContainsFunc(values, lacks) {
			total += valueOf(m)
		}
	}
	return total
}

// sumBy adds up the metrics of some families by the value of a label.
func sumBy(label string, families ...*dto.MetricFamily) map[string]float64 {
	sums := make(map[string]float64)
	for _, family := range families {
		for _, m := range family.GetMetric() {
			for _, l := range m.GetLabel() {
				if l.GetName() == label {
					sums[l.GetValue()] += valueOf(m)
				}
			}
		}
	}
	return sums
}

func valueOf(m *dto.Metric) float64 {
	return m.GetCounter().GetValue() + m.GetGauge().GetValue() + m.GetUntyped().GetValue() + float64(m.GetHistogram().GetSampleCount())
}
