package intake

import (
	"strings"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/metadata"

	"github.com/quorate/quorate/internal/transfer/writepath"
)

// otlpTally counts the data points of which the write path rejects samples. A classic histogram
// and a summary have several samples per point. Those of target_info belong to no point.
type otlpTally struct {
	// points has the number of the point of each series in the current message, from 1, or
	// noPoint. Each series has one sample.
	points []int
	// last is the number of the latest point. afterSum means that it has only its sum so far.
	last     int
	afterSum bool

	// samples counts the samples of all points, and stored those among them that are stored.
	samples, stored int
	// rejected counts the points with rejected samples; lastRejected is the latest of them.
	rejected, lastRejected int
	// unnamed counts the rejected samples whose series the write path has not named.
	unnamed int
	// refusal is the first error about a point, or else the first about target_info.
	refusal    string
	aboutPoint bool
}

const noPoint = 0

// add notes the next series. Prometheus' translator begins each classic histogram and summary
// with its sum, if it has one, and its count.
func (t *otlpTally) add(l labels.Labels, native bool, meta metadata.Metadata) {
	afterSum := t.afterSum
	t.afterSum = false
	switch {
	case meta.Help == "Target metadata" && l.Get(metricName) == "target_info":
		t.points = append(t.points, noPoint)
		return
	case native, meta.Type != model.MetricTypeHistogram && meta.Type != model.MetricTypeSummary:
		t.last++
	case l.Has(model.QuantileLabel) && meta.Type == model.MetricTypeSummary: // its name may end as any other
	default:
		name := l.Get(metricName)
		if t.afterSum = strings.HasSuffix(name, "_sum"); t.afterSum || !afterSum && strings.HasSuffix(name, "_count") {
			t.last++
		}
	}
	t.points = append(t.points, t.last)
}

// settle takes the result of the current message. err is nil or of kind Invalid.
func (t *otlpTally) settle(result writepath.Result, err error) {
	samples := 0
	for _, point := range t.points {
		if point != noPoint {
			samples++
		}
	}
	t.samples += samples
	if err != nil {
		unnamed := max(len(t.points)-result.Floats-result.Histograms-len(result.Rejected), 0)
		t.unnamed += unnamed
		samples = max(samples-unnamed-t.reject(result.Rejected), 0)
		aboutPoint := result.Named < 0 || t.points[result.Named] != noPoint
		if t.refusal == "" || aboutPoint && !t.aboutPoint {
			t.refusal, t.aboutPoint = err.Error(), aboutPoint
		}
	}
	t.stored += samples
	t.points = t.points[:0]
}

// reject counts the points of series, and returns how many of the series belong to one.
func (t *otlpTally) reject(series []int) (samples int) {
	for _, i := range series {
		point := t.points[i]
		if point == noPoint {
			continue
		}
		samples++
		if point != t.lastRejected {
			t.rejected, t.lastRejected = t.rejected+1, point
		}
	}
	return samples
}

// rejectedPoints returns the number of points with rejected samples. For unnamed samples, it
// assumes the average number of samples per point.
func (t *otlpTally) rejectedPoints() int {
	if t.samples == 0 {
		return 0
	}
	return min(t.rejected+(t.unnamed*t.last+t.samples-1)/t.samples, t.last)
}
