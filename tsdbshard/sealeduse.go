package tsdbshard

import (
	"cmp"
	"slices"

	"github.com/quorate/quorate"
)

// Use returns the use of each tenant. No series of a sealed set is active.
func (s *Sealed) Use() ([]TenantUse, error) {
	if known := s.uses.Load(); known != nil {
		return *known, nil
	}
	c, err := s.hold()
	if err != nil {
		return nil, err
	}
	defer s.release()
	all := max(float64(s.file.Samples), 1)
	var uses []TenantUse
	for _, id := range c.Tenants() {
		uses = append(uses, TenantUse{Tenant: id, Share: float64(c.Tenant(id).Meta().Stats.NumSamples) / all})
	}
	s.uses.Store(&uses)
	return uses, nil
}

// Without returns those of the tenants of which the set has nothing. It returns none until
// Use was called, which reads the file.
func (s *Sealed) Without(tenants []quorate.TenantID) (without []quorate.TenantID) {
	uses := s.uses.Load()
	if uses == nil {
		return nil
	}
	for _, id := range tenants {
		if _, found := slices.BinarySearchFunc(*uses, id, func(u TenantUse, id quorate.TenantID) int { return cmp.Compare(u.Tenant, id) }); !found {
			without = append(without, id)
		}
	}
	return without
}
