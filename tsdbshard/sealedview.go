package tsdbshard

import (
	"sync/atomic"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/tsdbshard/block"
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
