package follow

import (
	"context"
	"slices"
	"time"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/wire"
)

// StartsMetadata also knows what start timestamps mean to a tenant.
type StartsMetadata interface {
	Metadata
	// ConfirmMap updates the map, so that it has everything committed before the call.
	ConfirmMap(ctx context.Context) error
	// MapCurrent reports whether the map lease is valid.
	MapCurrent() bool
	// UsesStarts reports whether a tenant has the limit use_start_timestamps.
	UsesStarts(ctx context.Context, tenant string) (bool, error)
}

// Starts says what the start timestamps of some rows mean. It is zero if they have none.
type Starts struct {
	// Used means that the tenant's queries use them, and Deltas that it has deltas.
	Used, Deltas bool
}

// confirmTimeout bounds how long StartsOf waits for the metadata leader.
const confirmTimeout = 2 * time.Second

// StartsOf returns the Starts of rows that were just read. With an error, they are used, and may be deltas.
//
// A tenant is marked before its first delta is stored, but that delta may reach this node before the mark does.
// So the metadata leader confirms the map while a tenant has the limit and no mark. Tenants without the limit
// need no leader: nearly all samples of OTLP have start timestamps.
func StartsOf(ctx context.Context, m StartsMetadata, id quorate.TenantID, rows []wire.Batch) (Starts, error) {
	if !hasStarts(rows) {
		return Starts{}, nil
	}
	tenant, _, err := m.TenantMap(ctx, id)
	if err != nil || tenant.HasDeltas {
		return Starts{Used: true, Deltas: tenant.HasDeltas}, err
	}
	if used, err := m.UsesStarts(ctx, tenant.Name); err == nil && !used {
		return Starts{}, nil
	}
	if !m.MapCurrent() {
		return Starts{Used: true}, quorate.Errorf(quorate.Unavailable, "the map lease has expired")
	}
	ctx, cancel := context.WithTimeout(ctx, confirmTimeout)
	defer cancel()
	if err = m.ConfirmMap(ctx); err == nil {
		tenant, _, err = m.TenantMap(ctx, id)
	}
	return Starts{Used: true, Deltas: tenant.HasDeltas}, err
}

func hasStarts(rows []wire.Batch) bool {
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
