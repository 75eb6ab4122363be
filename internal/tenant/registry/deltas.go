package registry

import (
	"slices"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/tenant/limits"
	"github.com/quorate/quorate/metasvc"
	"github.com/quorate/quorate/metasvc/clusterstate"
)

// Rates over deltas are only right with start timestamps. So a tenant with deltas uses them,
// whatever happens later to its limits or to those of all tenants.
var withStartTimestamps = metasvc.Override{Name: limits.UseStartTimestamps, Value: "true"}

// DeltasFormat returns the first format in which tenants may store deltas.
func DeltasFormat() quorate.Format { return clusterstate.TypeNoteDeltas.Since() }

// OwnLimits returns the overrides of a tenant that are in force.
func OwnLimits(t metasvc.Tenant) []metasvc.Override {
	if !t.HasDeltas {
		return t.Overrides
	}
	others := slices.DeleteFunc(slices.Clone(t.Overrides), func(o metasvc.Override) bool { return o.Name == limits.UseStartTimestamps })
	return append(others, withStartTimestamps)
}

// checkDeltas rejects a change that asks in vain to turn start timestamps off.
func checkDeltas(t metasvc.Tenant, changes []limits.Override) error {
	if t.HasDeltas && slices.Contains(changes, limits.Override{Name: limits.UseStartTimestamps, Value: "false"}) {
		return quorate.Errorf(quorate.Invalid, "tenant %q has stored deltas, so %s stays on: their rates would be wrong without it", t.Name, limits.UseStartTimestamps)
	}
	return nil
}
