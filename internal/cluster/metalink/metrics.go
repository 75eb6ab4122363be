package metalink

import (
	"fmt"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/base/instruments"
)

// metrics are the metrics of a Link.
type metrics struct {
	asked   *prometheus.CounterVec
	seconds *prometheus.HistogramVec
	watches prometheus.Counter
}

func newMetrics(r prometheus.Registerer) (*metrics, error) {
	set := new(instruments.Set)
	m := &metrics{
		asked: set.CounterVec("quorate_metalink_requests_total", "Requests to the metadata leader on another node, by outcome: ok, or the kind of error.", "method", "outcome"),
		seconds: instruments.Add(set, prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name: "quorate_metalink_request_seconds", Buckets: []float64{.0005, .001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10},
			Help: "Time until a metadata leader on another node was found and has answered.",
		}, []string{"method"})),
		watches: set.Counter("quorate_metalink_watches_total", "Watches of the metadata of another node that were begun."),
	}
	if err := instruments.Register(r, *set...); err != nil {
		return nil, fmt.Errorf("metalink: register metrics: %w", err)
	}
	return m, nil
}

func (m *metrics) observe(method string, start time.Time, err error) {
	outcome := "ok"
	if err != nil {
		outcome = quorate.KindOf(err).String()
	}
	m.asked.WithLabelValues(method, outcome).Inc()
	m.seconds.WithLabelValues(method).Observe(time.Since(start).Seconds())
}
