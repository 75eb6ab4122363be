package notify

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorate/quorate/internal/base/instruments"
)

// metrics are the metrics of a Notifier.
type metrics struct {
	requests *prometheus.CounterVec
}

func newMetrics(r prometheus.Registerer, status func() Status) (*metrics, error) {
	m := &metrics{requests: prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "quorate_alert_notifications_total", Help: "Requests with alerts to Alertmanagers, by result: ok or failed.",
	}, []string{"result"})}
	m.requests.WithLabelValues("ok")
	m.requests.WithLabelValues("failed")
	undelivered := prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "quorate_alerts_undelivered", Help: "Alerts of this node that have not reached an Alertmanager, once for each that lacks them, and firing alerts without any.",
	}, func() (alerts float64) {
		for _, u := range status().Undelivered {
			alerts += float64(u.Alerts)
		}
		return alerts
	})
	down := prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "quorate_alertmanagers_unreachable", Help: "1 if this node has alerts that reach none of the configured Alertmanagers, else 0.",
	}, func() float64 {
		for _, u := range status().Undelivered {
			if u.Down {
				return 1
			}
		}
		return 0
	})
	return m, instruments.Register(r, m.requests, undelivered, down)
}
