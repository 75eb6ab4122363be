package node

import (
	"context"

	"github.com/quorate/quorate/metasvc/clusterstate"
	"github.com/quorate/quorate/remote/otlp"
)

// namingOf returns what the labels of a tenant's OTLP points depend on. clusterstate.NotBegun equals otlp.Never.
func (g *gateway) namingOf(ctx context.Context, name string) (otlp.Naming, error) {
	_, limits, err := g.limits.of(ctx, name)
	if err != nil {
		return otlp.Naming{}, err
	}
	tenant, m, _, err := g.client.TenantMap(ctx, name)
	if err != nil {
		return otlp.Naming{}, err
	}
	startsUntil := limits.Deltas.UnmarkedUntil
	if limits.StartTimestamps {
		startsUntil = otlp.Never
	}
	return otlp.Naming{
		InstancesFrom: m.InstancesFrom(), EarlyDeltas: tenant.EarlyDeltas,
		IdentitiesFrom: m.IdentitiesFrom(), FormerDeltasUntil: tenant.FormerDeltasUntil,
		StartsUntil:  startsUntil,
		ClusterLabel: limits.Pairs.ClusterLabel, ReplicaLabel: limits.Pairs.ReplicaLabel,
	}, nil
}

// labelsLiveInflux reports whether all nodes keep the databases and retention policies of live writes apart.
func (t *routeTable) labelsLiveInflux() bool {
	return t.limits.client.Map().Format() >= clusterstate.IdentitiesFormat
}
