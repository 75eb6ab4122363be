// Package usage measures what each tenant costs a node.
package usage

import (
	"sync"
	"time"

	"github.com/quorate/quorate"
)

// Work is what a node has done for a tenant.
type Work struct {
	// Samples were written, and Refused were not.
	Samples, Refused Amount
	Queries          Amount
	// QueryTime is the time for which the queries ran, in seconds.
	QueryTime Amount
	// Read is the number of samples that the queries read.
	Read Amount
}

// Meter measures the work for tenants. It is safe for concurrent use.
type Meter struct {
	now func() time.Time

	mu      sync.Mutex
	tenants map[quorate.TenantID]*Work
	named   []quorate.TenantID // the first maxNamed tenants

	over excesses
}

// maxNamed is the number of tenants that have metrics of their own. These are the first to
// appear, which are likely the busiest.
const maxNamed = 200

// NewMeter returns a meter with a clock.
func NewMeter(now func() time.Time) *Meter {
	return &Meter{now: now, tenants: make(map[quorate.TenantID]*Work)}
}

// Wrote counts written samples.
func (m *Meter) Wrote(tenant quorate.TenantID, samples int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.of(tenant).Samples.add(m.now(), float64(samples))
}

// Refused counts refused samples.
func (m *Meter) Refused(tenant quorate.TenantID, samples int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.of(tenant).Refused.add(m.now(), float64(samples))
}

// Queried counts a query.
func (m *Meter) Queried(tenant quorate.TenantID, took time.Duration, samples int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	now, w := m.now(), m.of(tenant)
	w.Queries.add(now, 1)
	w.QueryTime.add(now, took.Seconds())
	w.Read.add(now, float64(samples))
}

func (m *Meter) of(tenant quorate.TenantID) *Work {
	w := m.tenants[tenant]
	if w == nil {
		w = new(Work)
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
	for id, w := range m.tenants {
		for _, a := range []*Amount{&w.Samples, &w.Refused, &w.Queries, &w.QueryTime, &w.Read} {
			a.turn(now, period)
		}
		all[id] = *w
	}
	return all
}

// period is the time over which most rates are measured.
const period = 10 * time.Second

// Amount is a total and its rate.
type Amount struct {
	Total float64
	// PerSecond is the rate in the last whole period.
	PerSecond float64

	since time.Time // start of the current period
	n     float64   // in the current period
}

func (a *Amount) add(now time.Time, n float64) { a.addWithin(period, now, n) }

func (a *Amount) addWithin(period time.Duration, now time.Time, n float64) {
	a.turn(now, period)
	a.Total += n
	a.n += n
}

// turn begins a new period if the current one is over.
func (a *Amount) turn(now time.Time, period time.Duration) {
	switch passed := now.Sub(a.since); {
	case passed < period:
		return
	case passed < 2*period:
		a.PerSecond = a.n / passed.Seconds()
	default:
		a.PerSecond = 0
	}
	a.since, a.n = now, 0
}
