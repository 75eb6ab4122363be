package sampletext

import (
	"strconv"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/quorate/quorate/internal/query/listing"
)

// JSONLines writes VictoriaMetrics' format of JSON lines.
type JSONLines struct{ metric listing.Page }

// Append appends a line with the samples of a run.
func (j *JSONLines) Append(to []byte, of *Run) []byte {
	j.metric.Reset()
	if name := of.Series.Get(labels.MetricName); name != "" {
		j.metric.Label(labels.MetricName, name)
	}
	of.Series.Range(func(l labels.Label) {
		if l.Name != labels.MetricName {
			j.metric.Label(l.Name, l.Value)
		}
	})
	j.metric.End()
	to = append(append(to, `{"metric":`...), j.metric.Text...)
	to = append(to, `,"values":[`...)
	for i, v := range of.Values {
		if i > 0 {
			to = append(to, ',')
		}
		to = AppendJSONValue(to, v)
	}
	to = append(to, `],"timestamps":[`...)
	for i, at := range of.Times {
		if i > 0 {
			to = append(to, ',')
		}
		to = strconv.AppendInt(to, at, 10)
	}
	return append(to, "]}\n"...)
}
