package savings

import (
	"fmt"
	"strings"
	"time"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"
)

// Rules are recording rules that replace a metric.
type Rules struct {
	// Name is a name for File, and for its namespace. It needs no quoting.
	Name string `json:"name"`
	// File is a rule file of Prometheus.
	File string `json:"file"`
	// Summary says what the rules record, and how to query it.
	Summary string `json:"summary"`
}

// record is a recording rule.
type record struct {
	Record string `yaml:"record"`
	Expr   string `yaml:"expr"`
}

// resultFor returns the series into which the rule aggregates an input.
func (r record) resultFor(input labels.Labels, without []string) labels.Labels {
	return labels.NewBuilder(input).Del(without...).Set(model.MetricNameLabel, r.Record).Labels()
}

// levelOf returns the first part of a name of the form level:metric:operation.
func levelOf(without []string) string { return plainName("without_" + strings.Join(without, "_")) }

// recordsFor returns the rules that remove labels.
func recordsFor(s shape, without []string) (records []record) {
	for _, metric := range s.metrics {
		add := func(operation, aggregation, operand string) {
			records = append(records, record{
				Record: levelOf(without) + ":" + plainName(metric) + ":" + operation,
				Expr:   fmt.Sprintf("%s without (%s) (%s)", aggregation, groupingFor(without), operand),
			})
		}
		switch selector := selectorFor(metric); s.kind {
		case counter: // a sum of counters would fall whenever one of them resets or ends
			window := model.Duration(max(5*time.Minute, (4 * s.interval).Round(time.Minute))).String()
			add("rate"+window, "sum", "rate("+selector+"["+window+"])")
		case quantiles:
			add("max", "max", selector)
		case gauge:
			add("sum", "sum", selector)
			if !s.histogram {
				add("count", "count", selector)
			}
		}
	}
	return records
}

// rulesOf returns the file for rules.
func rulesOf(records []record, s shape, c Change) (*Rules, error) {
	name := plainName(s.metrics[0]) + "_" + levelOf(c.Without)
	file, err := yamlOf(map[string]any{"groups": []any{map[string]any{"name": name, "rules": records}}})
	summary := fmt.Sprintf("The metric's %d series of the last day become %d.", s.series, s.groups)
	if s.series == maxInspected {
		summary = fmt.Sprintf("The metric's first %d series become %d.", s.series, s.groups)
	}
	switch {
	case s.kind == counter && s.histogram:
		summary += " The results are rates, so apply histogram_quantile to them without rate()."
	case s.kind == counter:
		summary += " The results are rates, so query them without rate()."
	case s.kind == quantiles:
		summary += " Quantiles cannot be merged, so the result is only the highest."
	case !s.histogram:
		summary += " For an average, divide the sum by the count."
	}
	return &Rules{Name: name + ".yml", File: file, Summary: summary}, err
}
