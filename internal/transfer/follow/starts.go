package follow

import (
	"context"
	"slices"
	"time"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/wire"
	"github.com/quorate/quorate/metasvc"
)

// LeasedMetadata can also make its map current. router.ClientMeta implements it.
type LeasedMetadata interface {
	Metadata
	// ConfirmMap updates the map, so that it has everything committed before the call.
	ConfirmMap(ctx context.Context) error
	// MapCurrent reports whether the map lease is valid.
	MapCurrent() bool
}

// confirmTimeout bounds how long TenantOfRows waits for the metadata leader.
const confirmTimeout = 2 * time.Second

// TenantOfRows returns a tenant whose HasDeltas holds for all rows that were read before the call. It is
// recorded before the first delta is stored, but that delta may reach this node before the record does.
// With an error, it returns the tenant as far as this node knows it.
func TenantOfRows(ctx context.Context, m LeasedMetadata, id quorate.TenantID) (metasvc.Tenant, error) {
	tenant, _, err := m.TenantMap(ctx, id)
	if err != nil || tenant.HasDeltas {
		return tenant, err
	}
	if !m.MapCurrent() {
		return tenant, quorate.Errorf(quorate.Unavailable, "the map lease has expired")
	}
	ctx, cancel := context.WithTimeout(ctx, confirmTimeout)
	defer cancel()
	if err := m.ConfirmMap(ctx); err != nil {
		return tenant, err
	}
	tenant, _, err = m.TenantMap(ctx, id)
	return tenant, err
}

// HasStarts reports whether any of the rows has a start timestamp.
func HasStarts(rows []wire.Batch) bool {
	isSet := func(start int64) bool { return start != 0 }
	for i := range rows {
		if slices.ContainsFunc(rows[i].StartTimestamps, isSet) || slices.ContainsFunc(rows[i].HistogramStartTimestamps, isSet) {
			return true
		}
	}
	return false
}

// StartOf returns an element of a batch's column of start timestamps, which may be empty.
func StartOf(column []int64, row int) int64 {
	if len(column) == 0 {
		return 0
	}
	return column[row]
}
