package forward

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorate/quorate/internal/base/instruments"
)

// metrics are the metrics of Forwarders.
type metrics struct {
	samples  *prometheus.CounterVec
	failures prometheus.Counter
	lost     prometheus.Counter
}

func newMetrics(r prometheus.Registerer, running, failing func() float64) (*metrics, error) {
	m := &metrics{
		samples: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "quorate_forwarder_samples_total", Help: "Samples that forwarders of this node sent on, by result: sent or refused. Refused ones are not sent again.",
		}, []string{"result"}),
		failures: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "quorate_forwarder_failures_total", Help: "Requests of forwarders that failed or were rejected.",
		}),
		lost: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "quorate_forwarder_lost_sets_total", Help: "Sets that the retention dropped before a forwarder had sent all of their samples.",
		}),
	}
	for _, result := range []string{"sent", "refused"} {
		m.samples.WithLabelValues(result)
	}
	return m, instruments.Register(r, m.samples, m.failures, m.lost, prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "quorate_forwarders", Help: "Forwarders that this node runs.",
	}, running), prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "quorate_forwarders_failing", Help: "Forwarders of this node that cannot start, or whose endpoint takes no samples at the moment.",
	}, failing))
}
