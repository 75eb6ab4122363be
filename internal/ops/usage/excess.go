package usage

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate"
)

// Excess says that samples of a tenant are refused because it is over a limit.
type Excess struct {
	// Limit is the name of the limit, and Value what it was for the last refused sample.
	Limit string  `json:"limit"`
	Value float64 `json:"value"`
	// PerSecond is how many samples are refused.
	PerSecond float64 `json:"samples_per_second"`
	// Since is when this began. Pauses up to KeepExcess belong to it.
	Since time.Time `json:"since"`
	// Last is when the last sample was rejected.
	Last time.Time `json:"last"`
}

// KeepExcess is how long an Excess is remembered after its last sample. Senders try again
// after pauses, and most bursts are not the last.
const KeepExcess = 5 * time.Minute

// excessPeriod is the time over which refused samples are counted. Many senders have new
// samples once a minute.
const excessPeriod = time.Minute

// excesses remembers the limits that tenants are over. There is at most one for each limit and
// each tenant that exists.
type excesses struct {
	mu  sync.Mutex
	all map[quorate.TenantID][]*excess
}

type excess struct {
	Excess
	samples Amount
}

// Exceeded counts samples that were refused because the tenant is over a limit, which has a
// name and a value.
func (m *Meter) Exceeded(tenant quorate.TenantID, samples int, limit string, value float64) {
	m.over.mu.Lock()
	defer m.over.mu.Unlock()
	if m.over.all == nil {
		m.over.all = make(map[quorate.TenantID][]*excess)
	}
	now, known := m.now(), m.over.all[tenant]
	at := slices.IndexFunc(known, func(e *excess) bool { return e.Limit == limit })
	if at < 0 {
		at, known = len(known), append(known, &excess{Excess: Excess{Limit: limit, Since: now}})
		m.over.all[tenant] = known
	}
	e := known[at]
	if now.Sub(e.Last) > KeepExcess {
		e.Since = now
	}
	e.Value, e.Last = value, now
	e.samples.addWithin(excessPeriod, now, float64(samples))
}

// Excesses returns the limits that each tenant is over, by their names.
func (m *Meter) Excesses() map[quorate.TenantID][]Excess {
	m.over.mu.Lock()
	defer m.over.mu.Unlock()
	now, list := m.now(), make(map[quorate.TenantID][]Excess, len(m.over.all))
	for tenant, known := range m.over.all {
		known = slices.DeleteFunc(known, func(e *excess) bool { return now.Sub(e.Last) > KeepExcess })
		if m.over.all[tenant] = known; len(known) == 0 {
			delete(m.over.all, tenant)
			continue
		}
		for _, e := range known {
			e.samples.turn(now, excessPeriod)
			e.PerSecond = e.samples.PerSecond
			list[tenant] = append(list[tenant], e.Excess)
		}
		slices.SortFunc(list[tenant], func(a, b Excess) int { return cmp.Compare(a.Limit, b.Limit) })
	}
	return list
}

// JoinExcesses returns what two nodes say about the same tenant as one.
func JoinExcesses(a, b []Excess) []Excess {
	all := slices.Clone(a)
	for _, e := range b {
		at := slices.IndexFunc(all, func(known Excess) bool { return known.Limit == e.Limit })
		if at < 0 {
			all = append(all, e)
			continue
		}
		known := &all[at]
		known.PerSecond += e.PerSecond
		if e.Since.Before(known.Since) {
			known.Since = e.Since
		}
		if e.Last.After(known.Last) {
			known.Last, known.Value = e.Last, e.Value
		}
	}
	return all
}
