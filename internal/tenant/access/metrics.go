package access

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorate/quorate/internal/base/instruments"
)

// metrics are the metrics of a Control.
type metrics struct{ refused *prometheus.CounterVec }

func newMetrics(r prometheus.Registerer, file *LiveFile) (*metrics, error) {
	m := &metrics{refused: prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "quorate_access_refused_total",
		Help: "Requests that were rejected because of their sender, by reason.",
	}, []string{"reason"})}
	for _, reason := range []string{reasonMissing, reasonPassword, reasonUnknown, reasonExpired, reasonScope, reasonTenant} {
		m.refused.WithLabelValues(reason)
	}
	applied := prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "quorate_tokens_file_applied",
		Help: "Whether the tokens file is in effect. It is 0 while the file is invalid, and 1 without a file.",
	}, func() float64 {
		if file.State().Err != nil {
			return 0
		}
		return 1
	})
	return m, instruments.Register(r, m.refused, applied)
}
