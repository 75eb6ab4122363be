package instruments

import "github.com/prometheus/client_golang/prometheus"

// Set makes the metrics of a component and collects them, so that Register misses none.
type Set []prometheus.Collector

// Add adds a collector for which Set has no method, and returns it.
func Add[C prometheus.Collector](s *Set, c C) C {
	*s = append(*s, c)
	return c
}

// Counter adds a counter.
func (s *Set) Counter(name, help string) prometheus.Counter {
	return Add(s, prometheus.NewCounter(prometheus.CounterOpts{Name: name, Help: help}))
}

// CounterVec adds a counter with labels.
func (s *Set) CounterVec(name, help string, labels ...string) *prometheus.CounterVec {
	return Add(s, prometheus.NewCounterVec(prometheus.CounterOpts{Name: name, Help: help}, labels))
}

// Gauge adds a gauge.
func (s *Set) Gauge(name, help string) prometheus.Gauge {
	return Add(s, prometheus.NewGauge(prometheus.GaugeOpts{Name: name, Help: help}))
}

// GaugeFunc adds a gauge that is measured at each scrape.
func (s *Set) GaugeFunc(name, help string, value func() float64) {
	Add(s, prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, value))
}

// Flag adds a gauge that is 1 while a condition holds, and else 0.
func (s *Set) Flag(name, help string, holds func() bool) {
	s.GaugeFunc(name, help, func() float64 {
		if holds() {
			return 1
		}
		return 0
	})
}

// Histogram adds a classic histogram.
func (s *Set) Histogram(name, help string, buckets []float64) prometheus.Histogram {
	return Add(s, prometheus.NewHistogram(prometheus.HistogramOpts{Name: name, Help: help, Buckets: buckets}))
}

// StartAtZero creates the counters for values of their only label, so that the first event shows as an increase.
func StartAtZero(c *prometheus.CounterVec, values ...string) {
	for _, value := range values {
		c.WithLabelValues(value)
	}
}
