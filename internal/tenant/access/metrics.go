package access

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorate/quorate/internal/base/instruments"
)

// metrics are the metrics of a Control.
type metrics struct{ refused *prometheus.CounterVec }

func newMetrics(r prometheus.Registerer) (*metrics, error) {
	m := &metrics{refused: prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "quorate_access_refused_total",
		Help: "Requests that were rejected because of their sender, by reason.",
	}, []string{"reason"})}
	for _, reason := range []string{reasonMissing, reasonPassword, reasonUnknown, reasonExpired, reasonScope, reasonTenant} {
		m.refused.WithLabelValues(reason)
	}
	return m, instruments.Register(r, m.refused)
}
