package raftset

import (
	"errors"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorate/quorate/internal/base/instruments"
)

// metrics are those of all groups of a host together: groups come and go with
// their buckets, and a label for each would never stop growing.
type metrics struct {
	groups      prometheus.Gauge
	broken      prometheus.Gauge
	quarantined prometheus.Counter
	held        prometheus.Gauge
	quiet       prometheus.Gauge

	// Proposals by outcome.
	applied, rejected, overloaded, unknown prometheus.Counter
	proposeSeconds                         prometheus.Histogram
	queuedBytes                            prometheus.Gauge
	entries                                prometheus.Counter
	entryBytes                             prometheus.Counter
	entryCommands                          prometheus.Histogram
	storeSeconds                           prometheus.Histogram
	appliedEntries                         prometheus.Counter

	flushes      *prometheus.CounterVec
	flushSeconds prometheus.Histogram

	// Confirmed reads by what confirmed them.
	byLease, byRound prometheus.Counter
	rounds           prometheus.Counter
	refusals         prometheus.Counter
	installs         prometheus.Counter
	transfers        *prometheus.CounterVec
}

// latencyBuckets reach from a proposal in memory to a disk about to be called
// hung.
var latencyBuckets = []float64{.0001, .00025, .0005, .001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5}

func newMetrics(r prometheus.Registerer) (*metrics, error) {
	b := &metricsBuilder{registerer: r}
	proposals := b.counters("quorate_raft_proposals_total", "Proposed commands by outcome: applied, rejected (not the leader, or stopped), overloaded (queue full), unknown.", "outcome")
	confirmed := b.counters("quorate_raft_confirmed_reads_total", "Confirmed reads of sets with several voters, by what confirmed them: lease (promises that a majority had given before), round (a majority was asked).", "by")
	m := &metrics{
		groups:      b.gauge("quorate_raft_groups", "Replicas that are open on this node, broken ones included."),
		quiet:       b.gauge("quorate_raft_quiet_groups", "Open replicas that have had no write lately, and share one timer."),
		broken:      b.gauge("quorate_raft_broken_replicas", "Replicas that failed, were stopped, and have not been closed since."),
		quarantined: b.counter("quorate_raft_quarantined_replicas_total", "Replicas whose directory was found damaged and renamed aside."),
		held:        b.gauge("quorate_raft_held_replicas", "Open replicas that neither vote nor count, because their disk went back in time and they have not caught up yet."),

		applied:        proposals.WithLabelValues("applied"),
		rejected:       proposals.WithLabelValues("rejected"),
		overloaded:     proposals.WithLabelValues("overloaded"),
		unknown:        proposals.WithLabelValues("unknown"),
		proposeSeconds: b.histogram("quorate_raft_propose_seconds", "Time from a command's proposal until it was applied.", latencyBuckets),
		queuedBytes:    b.gauge("quorate_raft_queued_bytes", "Bytes of the commands that wait to be proposed."),
		entries:        b.counter("quorate_raft_entries_total", "Log entries proposed."),
		entryBytes:     b.counter("quorate_raft_entry_bytes_total", "Bytes of the log entries proposed."),
		entryCommands:  b.histogram("quorate_raft_entry_commands", "Commands joined into one log entry.", prometheus.ExponentialBuckets(1, 2, 9)),
		storeSeconds:   b.histogram("quorate_raft_log_store_seconds", "Time to append to a log, fsync included.", latencyBuckets),
		appliedEntries: b.counter("quorate_raft_applied_entries_total", "Log entries applied, those replayed at a start included."),

		flushes:      b.counters("quorate_raft_flushes_total", "Flushes by outcome: published, empty (nothing new), failed.", "outcome", "published", "empty", "failed"),
		flushSeconds: b.histogram("quorate_raft_flush_seconds", "Time to persist a frozen state and publish its manifest.", prometheus.ExponentialBuckets(.001, 4, 9)),

		byLease:   confirmed.WithLabelValues("lease"),
		byRound:   confirmed.WithLabelValues("round"),
		rounds:    b.counter("quorate_raft_quorum_rounds_total", "Messages sent to other nodes to confirm reads, each for all sets and reads that waited."),
		refusals:  b.counter("quorate_raft_refused_messages_total", "Messages that another member refused, or answered in a way that was not understood."),
		installs:  b.counter("quorate_raft_installed_manifests_total", "Manifests that this node's leaders installed on members that lagged behind the log."),
		transfers: b.counters("quorate_raft_leadership_transfers_total", "Leaderships that were to be handed over, by outcome: done, failed.", "outcome", "done", "failed"),
	}
	return m, b.err
}

// metricsBuilder makes metrics and registers them, if there is a registerer.
type metricsBuilder struct {
	registerer prometheus.Registerer
	err        error
}

func registered[C prometheus.Collector](b *metricsBuilder, c C) C {
	b.err = errors.Join(b.err, instruments.Register(b.registerer, c))
	return c
}

func (b *metricsBuilder) gauge(name, help string) prometheus.Gauge {
	return registered(b, prometheus.NewGauge(prometheus.GaugeOpts{Name: name, Help: help}))
}

func (b *metricsBuilder) counter(name, help string) prometheus.Counter {
	return registered(b, prometheus.NewCounter(prometheus.CounterOpts{Name: name, Help: help}))
}

// counters makes a counter for each value of a label. Those of known values exist
// from the start, so that the first event shows as a rise.
func (b *metricsBuilder) counters(name, help, label string, known ...string) *prometheus.CounterVec {
	c := registered(b, prometheus.NewCounterVec(prometheus.CounterOpts{Name: name, Help: help}, []string{label}))
	for _, value := range known {
		c.WithLabelValues(value)
	}
	return c
}

func (b *metricsBuilder) histogram(name, help string, buckets []float64) prometheus.Histogram {
	return registered(b, prometheus.NewHistogram(prometheus.HistogramOpts{Name: name, Help: help, Buckets: buckets}))
}
