package intake

import (
	"fmt"
	"math"
	"time"

	"github.com/prometheus/otlptranslator"
	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/storage/remote/otlptranslator/prometheusremotewrite"
	"go.opentelemetry.io/collector/pdata/pcommon"
	"go.opentelemetry.io/collector/pdata/pmetric"
)

// maxTargetInfo is the number of samples of target_info above which a request gets fewer
// per resource than queries may need. Usually there is one per resource.
const maxTargetInfo = 4 << 10

// otlpScreen removes from a request what cannot be stored. The translator would drop the
// other points of the metric, too, and say nothing about a point without a value.
type otlpScreen struct {
	metricNamer otlptranslator.MetricNamer
	labelNamer  otlptranslator.LabelNamer
	// attributes has the rule that an attribute's key violates, or "".
	attributes map[string]string

	// refused counts the removed points. first says why the first one was removed.
	refused int
	first   string
	// warning names the first thing that was removed without the loss of a point.
	warning string

	resources        int
	earliest, latest pcommon.Timestamp // of the points that stay
}

func newOTLPScreen(s prometheusremotewrite.Settings) *otlpScreen {
	return &otlpScreen{
		metricNamer: otlptranslator.MetricNamer{WithMetricSuffixes: s.AddMetricSuffixes, UTF8Allowed: s.AllowUTF8},
		labelNamer: otlptranslator.LabelNamer{
			UTF8Allowed:                 s.AllowUTF8,
			UnderscoreLabelSanitization: s.LabelNameUnderscoreSanitization, //nolint:staticcheck // Prometheus' default sets it
			PreserveMultipleUnderscores: s.LabelNamePreserveMultipleUnderscores,
		},
		attributes: make(map[string]string),
		earliest:   math.MaxUint64,
	}
}

// run removes what cannot be stored.
func (s *otlpScreen) run(metrics pmetric.Metrics) {
	for _, resource := range metrics.ResourceMetrics().All() {
		s.resources++
		resource.Resource().Attributes().RemoveIf(func(key string, _ pcommon.Value) bool {
			rule := s.keyRule(key)
			if rule != "" {
				s.warn("resource attribute: " + rule)
			}
			return rule != ""
		})
		for _, scope := range resource.ScopeMetrics().All() {
			scope.Metrics().RemoveIf(func(m pmetric.Metric) bool { return s.metric(m) == 0 })
		}
	}
}

// metric removes points of a metric and returns the number of those that stay.
func (s *otlpScreen) metric(m pmetric.Metric) int {
	//exhaustive:enforce
	switch m.Type() {
	case pmetric.MetricTypeGauge:
		return screenPoints(s, m, pmetric.AggregationTemporalityCumulative, m.Gauge().DataPoints(), numberRule)
	case pmetric.MetricTypeSum:
		return screenPoints(s, m, m.Sum().AggregationTemporality(), m.Sum().DataPoints(), numberRule)
	case pmetric.MetricTypeHistogram:
		return screenPoints(s, m, m.Histogram().AggregationTemporality(), m.Histogram().DataPoints(), histogramRule)
	case pmetric.MetricTypeExponentialHistogram:
		return screenPoints(s, m, m.ExponentialHistogram().AggregationTemporality(), m.ExponentialHistogram().DataPoints(), exponentialRule)
	case pmetric.MetricTypeSummary:
		return screenPoints(s, m, pmetric.AggregationTemporalityCumulative, m.Summary().DataPoints(), summaryRule)
	case pmetric.MetricTypeEmpty:
	}
	s.warn(fmt.Sprintf("metric %q has no data of a known type", m.Name()))
	return 0
}

// otlpPoint is a data point of any type.
type otlpPoint interface {
	Timestamp() pcommon.Timestamp
	Attributes() pcommon.Map
}

// otlpPoints is a list of data points.
type otlpPoints[P otlpPoint] interface {
	Len() int
	RemoveIf(func(P) bool)
}

// screenPoints removes points that violate a rule of all points, or one of their type.
func screenPoints[P otlpPoint, S otlpPoints[P]](s *otlpScreen, m pmetric.Metric, t pmetric.AggregationTemporality, points S, ofType func(P) string) int {
	if rule := s.metricRule(m, t); rule != "" {
		s.refuse(points.Len(), m, rule)
		return 0
	}
	points.RemoveIf(func(p P) bool {
		rule := s.pointRule(p)
		if rule == "" {
			rule = ofType(p)
		}
		if rule != "" {
			s.refuse(1, m, rule)
			return true
		}
		s.earliest, s.latest = min(s.earliest, p.Timestamp()), max(s.latest, p.Timestamp())
		return false
	})
	return points.Len()
}

func (s *otlpScreen) refuse(points int, m pmetric.Metric, rule string) {
	if s.refused += points; s.first == "" && points > 0 {
		s.first = fmt.Sprintf("metric %q: %s", m.Name(), rule)
	}
}

func (s *otlpScreen) warn(text string) {
	if s.warning == "" {
		s.warning = text
	}
}

// metricRule returns the rule that a metric violates, or "".
func (s *otlpScreen) metricRule(m pmetric.Metric, t pmetric.AggregationTemporality) string {
	switch t {
	case pmetric.AggregationTemporalityCumulative:
	case pmetric.AggregationTemporalityDelta:
		return "delta temporality is not supported; send cumulative values, or use the collector's deltatocumulative processor"
	default:
		return "aggregation temporality is not set; it must be cumulative"
	}
	if _, err := s.metricNamer.Build(prometheusremotewrite.TranslatorMetricFromOtelMetric(m)); err != nil {
		return err.Error()
	}
	return ""
}

// pointRule returns the rule of all points that a point violates, or "".
func (s *otlpScreen) pointRule(p otlpPoint) string {
	switch t := p.Timestamp(); {
	case t == 0:
		return "a data point has no time"
	case t > math.MaxInt64:
		return fmt.Sprintf("a data point has the time %d ns, after the year 2262", uint64(t))
	}
	for key := range p.Attributes().All() {
		if rule := s.keyRule(key); rule != "" {
			return "attribute of a data point: " + rule
		}
	}
	return ""
}

// keyRule returns the rule that an attribute's key violates, or "".
func (s *otlpScreen) keyRule(key string) string {
	rule, known := s.attributes[key]
	if !known {
		if _, err := s.labelNamer.Build(key); err != nil {
			rule = err.Error()
		}
		s.attributes[key] = rule
	}
	return rule
}

func numberRule(p pmetric.NumberDataPoint) string {
	if p.ValueType() == pmetric.NumberDataPointValueTypeEmpty && !p.Flags().NoRecordedValue() {
		return "a data point has no value"
	}
	removeEmptyExemplars(p.Exemplars())
	return ""
}

func histogramRule(p pmetric.HistogramDataPoint) string {
	removeEmptyExemplars(p.Exemplars())
	return ""
}

func exponentialRule(p pmetric.ExponentialHistogramDataPoint) string {
	if p.Scale() < histogram.ExponentialSchemaMin {
		return fmt.Sprintf("an exponential histogram has the scale %d; it must be at least %d", p.Scale(), histogram.ExponentialSchemaMin)
	}
	removeEmptyExemplars(p.Exemplars())
	return ""
}

func summaryRule(pmetric.SummaryDataPoint) string { return "" }

// removeEmptyExemplars removes exemplars without a value, which say nothing.
func removeEmptyExemplars(exemplars pmetric.ExemplarSlice) {
	exemplars.RemoveIf(func(e pmetric.Exemplar) bool { return e.ValueType() == pmetric.ExemplarValueTypeEmpty })
}

// spacing returns the lookback for which the translator writes target_info: it repeats the
// samples in half of that time, from the earliest point of a resource to its latest. A
// single wrong time would cause millions.
func (s *otlpScreen) spacing(lookback time.Duration) time.Duration {
	if s.earliest > s.latest {
		return lookback
	}
	most := max(maxTargetInfo/s.resources, 2)
	return max(lookback, 2*(time.Duration(s.latest-s.earliest)/time.Duration(most)+1))
}
