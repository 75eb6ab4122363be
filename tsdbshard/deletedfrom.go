package tsdbshard

import (
	"slices"

	"github.com/quorate/quorate"
)

// HasDeletions reports whether the shard has ever applied a delete that selected series of a tenant. Their
// labels, and their samples in the log, stay on the disk until the seal. Before format 19, a restart forgets
// the deletes that are merged into all blocks.
func (s *Shard) HasDeletions(tenant quorate.TenantID) (bool, error) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if s.st == nil {
		return false, ErrNotOpen
	}
	return slices.Contains(s.st.tenantsWithDeletions(), tenant), nil
}

// tenantsWithDeletions returns the tenants of all tombstones that the state has or has had, in rising order.
func (st *state) tenantsWithDeletions() []quorate.TenantID {
	tenants, known := slices.Clone(st.deletedFrom), st.table.Tenants()
	for _, t := range st.tombstones {
		tenants = append(tenants, known[st.table.TenantOf(t.Series[0].First)].ID)
	}
	slices.Sort(tenants)
	return slices.Compact(tenants)
}
