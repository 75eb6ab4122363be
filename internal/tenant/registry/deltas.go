package registry

import (
	"math"

	"github.com/quorate/quorate/metasvc/clusterstate"
)

// UnmarkedUntil returns the time (ms) before which a tenant's plain start timestamps count even without its limit
// use_start_timestamps, or math.MinInt64. That keeps the answers of deltas that an older release stored without a mark.
// Nothing tells them from the tenant's counters. A limit of false does not either, since that release ignored it.
//
// That release's last format has ended at upgraded, which is Map.IdentitiesFrom. Until then the result is math.MaxInt64.
func UnmarkedUntil(t *clusterstate.Tenant, upgraded int64) int64 {
	switch {
	case t.HasDeltas && upgraded == clusterstate.NotBegun:
		return math.MaxInt64
	case t.FormerDeltasUntil == 0:
		return math.MinInt64
	}
	return t.FormerDeltasUntil
}
