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
	set := new(instruments.Set)
	m := &metrics{requests: set.CounterVec("quorate_alert_notifications_total", "Requests with alerts to Alertmanagers, by result: ok or failed.", "result")}
	instruments.StartAtZero(m.requests, "ok", "failed")
	set.GaugeFunc("quorate_alerts_undelivered", "Undelivered alerts of this node, counted once for each Alertmanager that lacks them, and firing alerts that have no Alertmanager.", func() (alerts float64) {
		for _, u := range status().Undelivered {
			alerts += float64(u.Alerts)
		}
		return alerts
	})
	set.Flag("quorate_alertmanagers_unreachable", "1 if this node has alerts that reach none of the configured Alertmanagers, else 0.", func() bool {
		for _, u := range status().Undelivered {
			if u.Down {
				return true
			}
		}
		return false
	})
	return m, instruments.Register(r, *set...)
}
