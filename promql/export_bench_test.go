package promql

import (
	"fmt"
	"testing"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/quorate/quorate/internal/transfer/sampletext"
)

// BenchmarkExportShapes encodes a day of a series, scraped each 15 s.
func BenchmarkExportShapes(b *testing.B) {
	run := &sampletext.Run{Series: labels.FromStrings("__name__", "http_requests_total", "instance", "10.0.1.103:8080", "job", "catalogue")}
	for i := range int64(5760) {
		value := float64(i * 7)
		if i%2 == 0 {
			value += 0.125
		}
		run.Add(1_700_000_000_000+i*15_000, value)
	}
	for _, shape := range []exportShape{
		new(jsonLines),
		&csvRows{columns: []csvColumn{{name: "__name__"}, {name: "job"}, {append: csvTimeFormats["unix_ms"]}}, cells: make([][]byte, 3)},
	} {
		b.Run(fmt.Sprintf("%T", shape), func(b *testing.B) {
			var text []byte
			for b.Loop() {
				text = shape.append(text[:0], run)
			}
			b.SetBytes(int64(len(text)))
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*len(run.Times)), "ns/sample")
		})
	}
}
