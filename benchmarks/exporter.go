package benchmarks

import (
	"net/http"
	"strconv"
	"sync"
)

// Exporters returns a handler for each target. It exposes the target's series as floats in
// Prometheus' text format. Each scrape gets the values of the next round.
func (w *Workload) Exporters() (all []http.Handler) {
	for first := 0; first < w.cfg.Series; first += seriesPerTarget {
		all = append(all, &exporter{values: newValues(w, first, min(first+seriesPerTarget, w.cfg.Series))})
	}
	return all
}

type exporter struct {
	mu     sync.Mutex
	values *values
	text   []byte
}

// ServeHTTP implements http.Handler.
func (e *exporter) ServeHTTP(w http.ResponseWriter, _ *http.Request) {
	e.mu.Lock()
	defer e.mu.Unlock()
	var labels []Label
	v, b := e.values, e.text[:0]
	for i := v.first; i < v.first+len(v.accumulated); i++ {
		labels = v.w.Labels(labels[:0], i)
		b = append(append(b, labels[0].Value...), '{')
		for _, l := range labels[1:] { // no value needs escaping
			b = append(append(b, l.Name...), `="`...)
			b = append(append(b, l.Value...), `",`...)
		}
		b = append(strconv.AppendFloat(append(b, "} "...), v.at(i), 'g', -1, 64), '\n')
	}
	v.next()
	e.text = b
	w.Header().Set("Content-Type", "text/plain; version=0.0.4")
	_, _ = w.Write(b) // the scraper reports a failure
}
