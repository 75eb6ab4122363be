package httpserver

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorate/quorate/internal/base/instruments"
)

// metrics are the metrics of Connections.
type metrics struct {
	closed, refused prometheus.Counter
}

func newMetrics(r prometheus.Registerer, open func() float64) (*metrics, error) {
	m := &metrics{
		closed: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "quorate_http_evicted_connections_total",
			Help: "Connections that the server closed to free a file or memory.",
		}),
		refused: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "quorate_http_refused_connections_total",
			Help: "New connections that were closed immediately because all others had a request in progress.",
		}),
	}
	count := prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "quorate_http_connections",
		Help: "Client connections to the HTTP listeners, public and admin.",
	}, open)
	return m, instruments.Register(r, m.closed, m.refused, count)
}
