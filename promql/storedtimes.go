package promql

import (
	"cmp"
	"context"
	"slices"

	"github.com/quorate/quorate"
)

// timesLister is a Queryable that knows for which times it has buckets.
type timesLister interface {
	// StoredTimes returns ranges that cover the tenant's samples in [mint, maxt], if they are known.
	StoredTimes(ctx context.Context, tenant quorate.TenantID, mint, maxt int64) (times []quorate.TimeRange, known bool)
}

// storedTimes returns ranges that cover the samples in [mint, maxt] of the tenants of the context's
// request. They are sorted by their start, and may overlap.
func storedTimes(ctx context.Context, mint, maxt int64) (times []quorate.TimeRange) {
	whole := []quorate.TimeRange{{Start: mint, End: maxt + 1}}
	r, ok := requestOf(ctx)
	if !ok {
		return whole
	}
	source := r.source
	if several, ok := source.(*federation); ok {
		source = several.source
	}
	lister, ok := source.(timesLister)
	if !ok {
		return whole
	}
	for _, tenant := range r.tenants {
		own, known := lister.StoredTimes(ctx, tenant, mint, maxt)
		if !known {
			return whole
		}
		times = append(times, own...)
	}
	slices.SortFunc(times, func(a, b quorate.TimeRange) int { return cmp.Compare(a.Start, b.Start) })
	return times
}
