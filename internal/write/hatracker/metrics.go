package hatracker

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorate/quorate/internal/base/instruments"
)

// metrics are the metrics of a Tracker.
type metrics struct {
	elections prometheus.Counter
	deferred  prometheus.Counter
	rescued   prometheus.Counter
}

func newMetrics(reg prometheus.Registerer) (*metrics, error) {
	set := new(instruments.Set)
	m := &metrics{
		elections: set.Counter("quorate_pairs_elections_total", "Replicas of HA clusters that were elected because their samples arrived at this node."),
		deferred: set.Counter("quorate_pairs_deferred_requests_total",
			"Write requests that were answered with 503 because HA deduplication could not reach a set's leader, or could not read the stored samples."),
		rescued: set.Counter("quorate_pairs_rescued_samples_total", "Samples of standbys that were held, and are stored because the owner of their series has sent none for that time."),
	}
	return m, instruments.Register(reg, *set...)
}
