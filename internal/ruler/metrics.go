package ruler

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorate/quorate/internal/base/instruments"
)

// metrics are the metrics of a Ruler.
type metrics struct {
	evaluations *prometheus.CounterVec
	missed      prometheus.Counter
	filled      prometheus.Counter
}

func newMetrics(r prometheus.Registerer, of *Ruler) (*metrics, error) {
	set := new(instruments.Set)
	m := &metrics{
		evaluations: set.CounterVec("quorate_rule_evaluations_total", "Evaluations of recording and alerting rules on this node, by result: ok or failed.", "result"),
		missed:      set.Counter("quorate_rule_group_evaluations_missed_total", "Evaluations of rule groups that did not take place on time, because of an outage, a move or a slow evaluation. They are counted when the group goes on."),
		filled:      set.Counter("quorate_rule_group_evaluations_filled_total", "Missed evaluations of rule groups whose recording rules were filled in later."),
	}
	instruments.StartAtZero(m.evaluations, "ok", "failed")
	set.GaugeFunc("quorate_rule_groups", "Rule groups that this node evaluates.", of.groups)
	set.GaugeFunc("quorate_rule_groups_failing", "Rule groups of this node that are not evaluated, or have a rule that fails or whose results are not all stored.",
		func() float64 { return float64(len(of.failing())) })
	set.GaugeFunc("quorate_rule_groups_unassigned", "Rule groups of the cluster that have had no node for over a minute.",
		func() float64 { return float64(len(of.abandoned())) })
	return m, instruments.Register(r, *set...)
}
