package hatracker

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorate/quorate/internal/base/instruments"
)

// metrics are the metrics of Elections.
type metrics struct {
	elections prometheus.Counter
	deferred  prometheus.Counter
}

func newMetrics(reg prometheus.Registerer) (*metrics, error) {
	set := new(instruments.Set)
	m := &metrics{
		elections: set.Counter("quorate_pairs_elections_total", "Replicas of HA clusters that were elected because their samples arrived at this node."),
		deferred: set.Counter("quorate_pairs_deferred_requests_total",
			"Write requests that were answered with 503 because the elected replica of their HA cluster is silent or behind, another one is being elected, or this node does not reach the metadata leader."),
	}
	return m, instruments.Register(reg, *set...)
}
