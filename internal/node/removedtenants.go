package node

import (
	"context"
	"time"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/base/waiting"
)

// forgetEvery is how often a node releases what it keeps of removed tenants.
const forgetEvery = time.Minute

// tenantState is a part of a node that keeps something for each tenant, and would keep it for good.
// Parts whose entries expire by themselves, such as rates and queues, need not be one.
type tenantState interface {
	// ForgetTenants releases what it keeps of the tenants for which removed is true.
	ForgetTenants(removed func(quorate.TenantID) bool)
}

// followRemovedTenants calls forgetRemovedTenants until the context ends.
func (n *Node) followRemovedTenants(ctx context.Context) {
	for waiting.For(ctx, waiting.ToTick(forgetEvery)) == nil {
		n.forgetRemovedTenants()
	}
}

// forgetRemovedTenants looks at all tenants, so it also finds what a late request has stored since the last call.
func (n *Node) forgetRemovedTenants() {
	removed := n.meta.Client.RemovedTenants()
	for _, part := range []tenantState{n.costs.Meter, &n.limits.book, n.limits.series, n.data.Writer, n.data.results} {
		part.ForgetTenants(removed)
	}
}
