package node

import (
	"context"
)

// admitDeltas records that a tenant has deltas, before the first one is stored. Its queries use start timestamps from
// then on, which keeps their rates right.
func (g *gateway) admitDeltas(ctx context.Context, name string) error {
	if tenant, _, err := g.client.Tenant(ctx, name); err != nil || tenant.HasDeltas {
		return err
	}
	id, err := g.tenants.EnsureTenant(ctx, name)
	if err != nil {
		return err
	}
	return g.client.NoteDeltas(ctx, id)
}
