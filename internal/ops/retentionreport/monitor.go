package retentionreport

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/base/waiting"
	"github.com/quorate/quorate/metasvc"
)

const (
	// Series come and age without a change of the metadata, so each tenant is counted again after a pause.
	// Within these bounds, the pauses are pauseFactor times as long as the counts of all tenants.
	minPause, maxPause = 20 * time.Second, time.Hour
	pauseFactor        = 200
	// countTimeout bounds the counts of one tenant. Sealed days are cached, so the next attempt gets further.
	countTimeout = time.Minute
	// failingAfter is how long the count of an unconfirmed change may fail before it is a finding without figures.
	failingAfter = 10 * time.Minute
)

// Finding is what a Monitor has found about a tenant. At least one of Unconfirmed and CutRules is set.
type Finding struct {
	ID          quorate.TenantID
	Name        string
	Unconfirmed *Unconfirmed
	CutRules    []Reader
}

// Monitor keeps the findings about all tenants current. It counts a tenant when its retention or its
// rules change, and all of them now and then. Findings is safe for concurrent use.
type Monitor struct {
	reporter Reporter
	tenants  func() []metasvc.Tenant
	now      func() time.Time
	findings atomic.Pointer[[]Finding]

	known map[quorate.TenantID]monitored // belongs to Run
}

// monitored is a tenant with rules or unconfirmed changes.
type monitored struct {
	Finding
	// inputs describes the metadata from which the finding was made.
	inputs string
	// due is when it is counted again, by the real clock.
	due time.Time
	// failing is since when the count of its unconfirmed changes fails, or zero.
	failing time.Time
}

// NewMonitor returns a Monitor that does not run yet.
func NewMonitor(r Reporter, tenants func() []metasvc.Tenant, now func() time.Time) *Monitor {
	return &Monitor{reporter: r, tenants: tenants, now: now, known: make(map[quorate.TenantID]monitored)}
}

// Findings returns the last findings, by tenant. It counts nothing. The result must not be changed.
func (m *Monitor) Findings() []Finding {
	if findings := m.findings.Load(); findings != nil {
		return *findings
	}
	return nil
}

// Run counts until the context ends.
func (m *Monitor) Run(ctx context.Context) {
	var version uint64
	var updated time.Time
	for waiting.For(ctx, waiting.ToTick(time.Second)) == nil {
		if current := m.reporter.Map().Version; current != version || time.Since(updated) >= minPause {
			m.update(ctx)
			version, updated = current, time.Now()
		}
	}
}

// update counts the tenants that are due, or whose inputs have changed.
func (m *Monitor) update(ctx context.Context) {
	cluster := m.reporter.Map()
	if cluster.Cluster == nil {
		return
	}
	groups := make(map[quorate.TenantID][]uint64)
	for _, g := range cluster.RuleGroups() {
		groups[g.Tenant] = append(groups[g.Tenant], g.ModIndex)
	}
	known := make(map[quorate.TenantID]monitored)
	for _, t := range m.tenants() {
		changes, _ := fileChanges(cluster, t, m.now().UnixMilli())
		if t.Deleted != 0 || len(changes)+len(groups[t.ID]) == 0 {
			continue
		}
		last, inputs := m.known[t.ID], fmt.Sprint(t.Name, RulesOf(cluster, t), changes, groups[t.ID])
		if inputs != last.inputs || time.Now().After(last.due) {
			last = m.count(ctx, t, last)
			last.inputs = inputs
		}
		known[t.ID] = last
	}
	m.known = known
	var findings []Finding
	for _, id := range slices.Sorted(maps.Keys(known)) {
		if f := known[id].Finding; f.Unconfirmed != nil || len(f.CutRules) > 0 {
			findings = append(findings, f)
		}
	}
	m.findings.Store(&findings)
}

// count returns the next state of a tenant. What cannot be counted stays as it was, since the status
// reports unreadable sets anyway.
func (m *Monitor) count(ctx context.Context, t metasvc.Tenant, state monitored) monitored {
	ctx, cancel := context.WithTimeout(ctx, countTimeout)
	defer cancel()
	state.ID, state.Name = t.ID, t.Name
	began := time.Now()
	unconfirmed, err := m.reporter.Unconfirmed(ctx, t, m.now())
	switch {
	case err == nil:
		state.Unconfirmed, state.failing = unconfirmed, time.Time{}
	case state.failing.IsZero():
		state.failing = m.now()
	case m.now().Sub(state.failing) >= failingAfter:
		state.Unconfirmed = unconfirmed
	}
	rules, rulesErr := m.reporter.CutRules(ctx, t)
	if rulesErr == nil {
		state.CutRules = rules
	}
	pause := minPause
	if err == nil && rulesErr == nil {
		pause = max(pause, min(time.Since(began)*time.Duration(pauseFactor*max(len(m.known), 1)), maxPause))
	}
	state.due = time.Now().Add(pause)
	return state
}
