package node

import (
	"context"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/deltamark"
	"github.com/quorate/quorate/internal/tenant/limits"
	"github.com/quorate/quorate/internal/tenant/registry"
)

// admitDeltas returns nil if a tenant may store deltas, and an error of kind Invalid if it may not.
// Before the first delta, it records that the tenant has some, which keeps its rates right from then on.
func (g *gateway) admitDeltas(ctx context.Context, name string) error {
	if tenant, _, err := g.client.Tenant(ctx, name); err != nil || tenant.HasDeltas {
		return err
	}
	err := g.checkDeltas(ctx, name)
	// Senders do not repeat rejected points, and the limit may just have been set on another node.
	if err != nil && g.client.MapCurrent() && g.tenants.confirmations.confirm(ctx) == nil {
		err = g.checkDeltas(ctx, name)
	}
	if err != nil {
		return err
	}
	return g.noteDeltas(ctx, name)
}

// marksDeltas reports whether every node knows the marks of deltas.
func (g *gateway) marksDeltas() bool { return g.client.Map().Format() >= deltamark.Format }

// noteDeltas records that a tenant has deltas, whatever its limits say.
func (g *gateway) noteDeltas(ctx context.Context, name string) error {
	if tenant, _, err := g.client.Tenant(ctx, name); err != nil || tenant.HasDeltas {
		return err
	}
	id, err := g.tenants.EnsureTenant(ctx, name)
	if err != nil {
		return err
	}
	return g.client.NoteDeltas(ctx, id)
}

// checkDeltas returns an error unless every node would compute right rates over a tenant's deltas.
func (g *gateway) checkDeltas(ctx context.Context, name string) error {
	name, l, err := g.limits.of(ctx, name)
	switch active, needed := g.client.Map().Format(), registry.DeltasFormat(); {
	case err != nil:
		return err
	case active < needed:
		return quorate.Errorf(quorate.Invalid, "delta temporality needs format %d, and the cluster uses format %d: upgrade all nodes, and remove cluster.hold_format", needed, active)
	case !l.StartTimestamps:
		return quorate.Errorf(quorate.Invalid, "delta temporality needs the limit %s=true for tenant %q, since rates would be wrong without it; "+
			"quorate ctl tenants limits sets it for one tenant or --all", limits.UseStartTimestamps, name)
	}
	return nil
}
