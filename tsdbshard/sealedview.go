package tsdbshard

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/prometheus/prometheus/tsdb"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/wire"
	"github.com/quorate/quorate/tsdbshard/block"
	"github.com/quorate/quorate/tsdbshard/internal/tombstone"
)

// SealedView shows a sealed set without the samples of some deletions. Any number of
// goroutines may read it. It must be closed, and nothing read through it may be used
// after that.
type SealedView struct {
	sealed *Sealed
	block  *block.Canonical
	masks  *sealedMasks // nil if nothing was deleted
	closed atomic.Bool
	// prefetched is what the last Prefetch has selected for a plan.
	prefetched atomic.Pointer[prefetched]
}

// Tenant returns the samples of one tenant. An unknown tenant is empty.
func (v *SealedView) Tenant(id quorate.TenantID) TenantReader {
	return v.masked(v.block.Tenant(id), id)
}

// TenantIn is Tenant for readers that need only the samples in [mint, maxt], ms, both
// inclusive; see View.TenantIn.
func (v *SealedView) TenantIn(id quorate.TenantID, mint, maxt int64) TenantReader {
	return v.masked(v.block.TenantIn(id, mint, maxt), id)
}

func (v *SealedView) masked(t *block.CanonicalTenant, id quorate.TenantID) TenantReader {
	mask := v.masks.of(id)
	if mask == nil {
		return t
	}
	masked := &maskedTenant{CanonicalTenant: t, mask: mask}
	t.SetMask(masked)
	return masked
}

// Close releases the file. A second Close does nothing.
func (v *SealedView) Close() {
	if v.closed.Swap(true) {
		return
	}
	v.sealed.cfg.Metrics.views.Dec()
	v.sealed.release()
}

// sealedMasks are the masks of a list of deletions over a sealed set.
type sealedMasks struct {
	deletions []wire.NumberedDeletion
	tenants   map[quorate.TenantID]*tenantMask
}

func newSealedMasks(deletions []wire.NumberedDeletion) *sealedMasks {
	m := &sealedMasks{deletions: slices.Clone(deletions), tenants: make(map[quorate.TenantID]*tenantMask)}
	for _, d := range deletions {
		t := m.tenants[d.Deletion.Tenant]
		if t == nil {
			t = &tenantMask{}
			m.tenants[d.Deletion.Tenant] = t
		}
		t.deletions = append(t.deletions, d)
	}
	return m
}

func (m *sealedMasks) of(id quorate.TenantID) *tenantMask {
	if m == nil {
		return nil
	}
	return m.tenants[id]
}

// tenantMask holds the deletions of one tenant, and the series they select once these
// were needed.
type tenantMask struct {
	deletions []wire.NumberedDeletion
	series    maskedSeries

	mu       sync.Mutex
	resolved bool
	list     tombstone.List
}

// tombstones returns the deletions as tombstones. It resolves their matchers on the
// first call.
func (m *tenantMask) tombstones(t *block.CanonicalTenant) (tombstone.List, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.resolved {
		return m.list, nil
	}
	index, err := t.Index()
	if err != nil {
		return nil, err
	}
	var list tombstone.List
	for _, d := range m.deletions {
		selected, err := tsdb.PostingsForMatchers(uncanceled{}, index, d.Deletion.IndexMatchers()...)
		if err != nil {
			return nil, fmt.Errorf("select for deletion %d: %w", d.ID, err)
		}
		gone := &tombstone.Tombstone{Index: d.ID, MinTime: d.Deletion.MinTime, MaxTime: d.Deletion.MaxTime}
		for selected.Next() {
			gone.Series = gone.Series.Add(uint32(selected.At()))
		}
		if err := selected.Err(); err != nil {
			return nil, fmt.Errorf("select for deletion %d: %w", d.ID, err)
		}
		list = append(list, gone)
	}
	m.list, m.resolved = list, true
	return list, nil
}
