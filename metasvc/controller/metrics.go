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
	set := new(instruments.Set)
	m := &controllerMetrics{
		leading: set.Gauge("quorate_meta_controller_leading", "1 while this node leads the metadata group and its controller works, else 0."),
		passes:  set.CounterVec("quorate_meta_controller_passes_total", "Runs of the controller's loops, by loop and result.", "loop", "result"),
		actions: set.CounterVec("quorate_meta_controller_actions_total", "Changes that the controller's loops committed, by loop.", "loop"),
		undecided: set.Gauge("quorate_meta_controller_undecided_seals",
			"ReplicaSets all of whose live replicas have reported their seal without a majority that agrees, on the node whose controller works."),
	}
	return m, instruments.Register(reg, *set...)
}
