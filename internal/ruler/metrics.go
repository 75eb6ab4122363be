package ruler

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorate/quorate/internal/base/instruments"
)

// metrics are the metrics of a Ruler.
type metrics struct {
	evaluations *prometheus.CounterVec
	missed      prometheus.Counter
}

func newMetrics(r prometheus.Registerer, of *Ruler) (*metrics, error) {
	m := &metrics{
		evaluations: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "quorate_rule_evaluations_total", Help: "Evaluations of recording and alerting rules on this node, by result: ok or failed.",
		}, []string{"result"}),
		missed: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "quorate_rule_group_evaluations_missed_total", Help: "Evaluations of rule groups that were skipped, because the one before took too long or the node had no current map.",
		}),
	}
	for _, result := range []string{"ok", "failed"} {
		m.evaluations.WithLabelValues(result)
	}
	gauge := func(name, help string, value func() float64) prometheus.Collector {
		return prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, value)
	}
	return m, instruments.Register(r, m.evaluations, m.missed,
		gauge("quorate_rule_groups", "Rule groups that this node evaluates.", of.groups),
		gauge("quorate_rule_groups_failing", "Rule groups of this node that are not evaluated, or have a rule that fails or whose results are not all stored.",
			func() float64 { return float64(len(of.failing())) }),
		gauge("quorate_rule_groups_unassigned", "Rule groups of the cluster that have had no node for over a minute.",
			func() float64 { return float64(len(of.abandoned())) }),
	)
}
