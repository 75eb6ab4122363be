package clusterstate

import (
	"cmp"
	"slices"
	"time"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/tenant/retention"
	"github.com/quorate/quorate/internal/wire"
)

// Expiry says what retention filters keep of the buckets at one time, and what may leave their files
// (PROTOCOL 47). Its methods take buckets that are not being dropped. It is valid until the state
// changes, and not safe for concurrent use.
type Expiry struct {
	state    *State
	now      int64
	policies map[quorate.PolicyID]*policyExpiry // those that have tenants with a grace
}

type policyExpiry struct {
	tenants []tenantRules // by ID
	// retention is that of all other tenants.
	retention time.Duration
	// steps are all distinct durations, sorted. Buckets whose ages are between the same two have the
	// same purge, so years of buckets need only a few. purges has those that were asked for.
	steps  []time.Duration
	purges map[int]digestedPurge
}

type tenantRules struct {
	*Tenant
	rules []retention.Rule
	// holds is the longest retention for which buckets stay, or 0.
	holds time.Duration
}

type digestedPurge struct {
	purge  *wire.Purge
	digest uint64
}

// ExpiryAt returns the expiry at now (ms).
func (s *State) ExpiryAt(now int64) *Expiry {
	var tenants []*Tenant
	for _, t := range s.Tenants {
		if t.HasGrace() && t.Purge == 0 {
			tenants = append(tenants, t)
		}
	}
	slices.SortFunc(tenants, func(a, b *Tenant) int { return cmp.Compare(a.ID, b.ID) })
	e := &Expiry{state: s, now: now, policies: make(map[quorate.PolicyID]*policyExpiry)}
	for id, p := range s.Policies {
		of := policyExpiry{retention: p.recentRetention(now)}
		for _, t := range tenants {
			if slices.ContainsFunc(t.Placements, func(at Placement) bool { return at.Policy == id }) {
				of.add(t, p.recentRules(t, now), t.holdsBuckets(now))
			}
		}
		if len(of.tenants) > 0 {
			of.steps = append(of.steps, of.retention)
			slices.Sort(of.steps)
			of.steps, of.purges = slices.Compact(of.steps), make(map[int]digestedPurge)
			e.policies[id] = &of
		}
	}
	return e
}

func (p *policyExpiry) add(t *Tenant, rules []retention.Rule, holds bool) {
	added := tenantRules{Tenant: t, rules: rules}
	for _, r := range rules {
		p.steps = append(p.steps, r.General)
		for _, f := range r.Filters {
			p.steps = append(p.steps, f.Keep)
		}
		if holds {
			added.holds = max(added.holds, r.Longest())
		}
	}
	p.tenants = append(p.tenants, added)
}

// age returns how old (ms) the end of a bucket was a grace ago.
func (e *Expiry) age(b *BucketRecord) int64 {
	return e.now - retention.Grace.Milliseconds() - e.state.ReadEnd(b)
}

// Holder returns a tenant for whose filters or grace a bucket must stay, or nil.
func (e *Expiry) Holder(b *BucketRecord) *Tenant {
	if p := e.policies[b.Policy]; p != nil {
		age := e.age(b)
		for _, t := range p.tenants {
			if t.holds > 0 && age < t.holds.Milliseconds() && t.MayBeIn(b) {
				return t.Tenant
			}
		}
	}
	return nil
}

// Purge returns what may leave the files of a bucket, with its digest. It returns nil and 0 if
// that is nothing, or if the whole bucket is due to be dropped. The result must not be changed.
func (e *Expiry) Purge(b *BucketRecord) (*wire.Purge, uint64) {
	p := e.policies[b.Policy]
	if p == nil {
		return nil, 0
	}
	end, age := e.state.ReadEnd(b), e.age(b)
	if e.state.Policies[b.Policy].Expired(end, e.now) && e.Holder(b) == nil {
		return nil, 0
	}
	step, _ := slices.BinarySearchFunc(p.steps, age+1, func(d time.Duration, ms int64) int { return cmp.Compare(d.Milliseconds(), ms) })
	known, ok := p.purges[step]
	if !ok {
		// Tenants without filters wait for the grace too, so that one rewrite serves all.
		purge := &wire.Purge{At: e.now, Unlisted: age >= p.retention.Milliseconds()}
		for _, t := range p.tenants {
			kept := retention.Retained(t.rules, end, e.now)
			if purge.Unlisted && len(kept) > 0 || !purge.Unlisted && !slices.ContainsFunc(kept, wire.Kept.All) {
				purge.Tenants = append(purge.Tenants, wire.TenantPurge{Tenant: t.ID, Kept: kept})
			}
		}
		if purge.Unlisted || len(purge.Tenants) > 0 {
			known = digestedPurge{purge, purge.Digest()}
		}
		p.purges[step] = known
	}
	return known.purge, known.digest
}
