// Package usage measures what each tenant costs a node.
package usage

import (
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/tenant/ledger"
	"github.com/quorate/quorate/internal/tenant/merges"
)

// Work is what a node has done for a tenant.
type Work struct {
	// Ledger says what became of the samples that the tenant sent to this node.
	Ledger  []Line
	Queries Amount
	// QueryTime is the time for which the queries ran, in seconds.
	QueryTime Amount
	// Read is the number of samples that the queries read.
	Read Amount
}

// Written returns the samples that were stored, or had been before.
func (w Work) Written() Amount { return w.samples(ledger.Stored, ledger.Copy) }

// Rejected returns the samples that were rejected.
func (w Work) Rejected() Amount { return w.samples(ledger.Rejected) }

func (w Work) samples(outcomes ...ledger.Outcome) (sum Amount) {
	for _, l := range w.Ledger {
		if slices.Contains(outcomes, l.Outcome) {
			sum.Total += float64(l.Samples)
			sum.PerSecond += l.PerSecond
		}
	}
	return sum
}

// account is Work that is being counted.
type account struct {
	lines                    []*line
	queries, queryTime, read counter
}

// Meter measures the work for tenants. It is safe for concurrent use.
type Meter struct {
	// Merges is fed by the write path too, and reported with the work.
	Merges merges.Detector

	now func() time.Time

	mu      sync.Mutex
	tenants map[quorate.TenantID]*account
	named   []quorate.TenantID // the first maxNamed tenants
}

// maxNamed is the number of tenants that have metrics of their own. These are the first to
// appear, which are likely the busiest.
const maxNamed = 200

// NewMeter returns a meter with a clock.
func NewMeter(now func() time.Time) *Meter {
	return &Meter{now: now, tenants: make(map[quorate.TenantID]*account)}
}

// Queried counts a query.
func (m *Meter) Queried(tenant quorate.TenantID, took time.Duration, samples int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	now, w := m.now(), m.of(tenant)
	w.queries.add(now, 1)
	w.queryTime.add(now, took.Seconds())
	w.read.add(now, float64(samples))
}

func (m *Meter) of(tenant quorate.TenantID) *account {
	w := m.tenants[tenant]
	if w == nil {
		w = new(account)
		m.tenants[tenant] = w
		if len(m.named) < maxNamed {
			m.named = append(m.named, tenant)
		}
	}
	return w
}

// Work returns the work for each tenant since the start of the process.
func (m *Meter) Work() map[quorate.TenantID]Work {
	m.mu.Lock()
	defer m.mu.Unlock()
	now, all := m.now(), make(map[quorate.TenantID]Work, len(m.tenants))
	for id, a := range m.tenants {
		w := Work{Queries: a.queries.read(now), QueryTime: a.queryTime.read(now), Read: a.read.read(now)}
		for _, l := range a.lines {
			w.Ledger = append(w.Ledger, l.read(now))
		}
		all[id] = w
	}
	return all
}
