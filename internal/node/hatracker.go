package node

import (
	"context"
	"time"

	"github.com/quorate/quorate/internal/tenant/hatracker"
	"github.com/quorate/quorate/metasvc"
	"github.com/quorate/quorate/remote"
)

// openPairs returns the elections among Prometheus servers with the same series, as the
// metadata client of this node knows them.
func (n *Node) openPairs(client *metasvc.Client) (*hatracker.Elections, error) {
	return hatracker.New(hatracker.Config{Metadata: client, Now: n.options.Now, Logger: n.logger, Registerer: n.options.Registry})
}

// turn tells the write handler which samples of such a server are stored.
func (n *Node) turn(ctx context.Context, s remote.Server) (keeps func(t int64) bool, err error) {
	return n.pairs.Turn(ctx, hatracker.Replica{
		Tenant: s.Tenant, Group: s.Pair, Name: s.Replica,
		Failover: time.Duration(s.Options.Failover), MaxGroups: s.Options.Max,
	}, s.Newest)
}
