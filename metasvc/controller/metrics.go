package controller

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorate/quorate/internal/base/instruments"
)

// controllerMetrics are the metrics of a Controller.
type controllerMetrics struct {
	leading prometheus.Gauge
	passes  *prometheus.CounterVec
	actions *prometheus.CounterVec
	// undecided is the number of seals on which the live replicas do not agree.
	undecided prometheus.Gauge
}

// newControllerMetrics registers the controller's metrics.
func newControllerMetrics(reg prometheus.Registerer) (*controllerMetrics, error) {
	m := &controllerMetrics{
		leading: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "quorate_meta_controller_leading",
			Help: "1 while this node leads the metadata group and its controller works, else 0.",
		}),
		passes: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "quorate_meta_controller_passes_total",
			Help: "Runs of the controller's loops, by loop and result.",
		}, []string{"loop", "result"}),
		actions: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "quorate_meta_controller_actions_total",
			Help: "Changes that the controller's loops committed, by loop.",
		}, []string{"loop"}),
		undecided: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "quorate_meta_controller_undecided_seals",
			Help: "ReplicaSets all of whose live replicas have reported their seal without a majority that agrees, on the node whose controller works.",
		}),
	}
	return m, instruments.Register(reg, m.leading, m.passes, m.actions, m.undecided)
}
