package node

import (
	"context"

	"github.com/prometheus/prometheus/storage"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/tenant/hatracker"
	"github.com/quorate/quorate/metasvc"
)

// openPairs returns the elections among Prometheus servers with the same series, as the
// metadata client of this node knows them.
func (n *Node) openPairs(client *metasvc.Client) (*hatracker.Elections, error) {
	return hatracker.New(hatracker.Config{
		Metadata: client, Now: n.options.Now, Logger: n.logger, Registerer: n.options.Registry,
		Querier: func(ctx context.Context, tenant quorate.TenantID, mint, maxt int64) (storage.Querier, error) {
			return n.router.Querier(ctx, tenant, mint, maxt) // the router is built later
		},
	})
}
