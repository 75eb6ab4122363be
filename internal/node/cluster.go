package node

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/cluster/metalink"
	"github.com/quorate/quorate/internal/cluster/metanode"
	"github.com/quorate/quorate/internal/cluster/peer"
	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/metasvc"
)

// lookupTimeout bounds the DNS lookup of one name.
const lookupTimeout = 2 * time.Second

// PeerTLS reads the certificates for the port between nodes. It returns nil if the
// settings name none.
func PeerTLS(p config.Peer) (*peer.TLS, error) {
	if p.CertFile == "" {
		return nil, nil
	}
	tls, err := peer.LoadTLS(p.CertFile, p.KeyFile, p.CAFile)
	if err != nil {
		return nil, fmt.Errorf("peer.cert_file: %w", err)
	}
	return tls, nil
}

// meetCluster opens the port and the Raft host, finds the node's cluster, and greets the
// nodes that answer. A copy ends here, before any replica opens. It returns the metadata
// nodes that it found on the way.
func (n *Node) meetCluster(ctx context.Context) ([]metalink.MetaNode, error) {
	if err := n.openLineage(); err != nil {
		return nil, err
	}
	if err := n.openPort(); err != nil {
		return nil, fmt.Errorf("port between nodes: %w", err)
	}
	n.status.startingWith("looking for the other nodes of the cluster")
	known, err := n.enterCluster(ctx)
	if err != nil {
		return nil, err
	}
	n.logger.Info("data directory opened", "dir", n.settings.DataDir, "cluster", n.identity.Cluster, "node", n.identity.Node)
	if err := n.openHost(); err != nil {
		return nil, fmt.Errorf("raft host: %w", err)
	}
	n.holdsMeta.Store(n.identity.MetaReplica != 0)
	n.status.startingWith("checking that no other process runs this node")
	if err := n.lineage.Start(ctx, n.port); err != nil {
		return nil, err
	}
	return known, context.Cause(n.status.failed) //nolint:contextcheck // the node's failure, not a request's
}

// openPort opens the port between nodes, and answers other nodes that ask for this
// node's identity.
func (n *Node) openPort() (err error) {
	cluster := n.identity.Cluster
	n.entered.Store(&cluster)
	tls, err := PeerTLS(n.settings.Peer)
	if err != nil {
		return err
	}
	n.port, err = peer.Open(peer.Config{
		Cluster: n.cluster, Self: n.identity.Node, Listener: n.peers, Resolve: n.addressOf, Gate: n.lineage, TLS: tls,
		Logger: n.logger, Registerer: n.options.Registry,
	})
	if err != nil {
		return err
	}
	greeter := metalink.GreeterConfig{
		Self: n.identity.Node, State: !n.identity.Cluster.IsZero(), Cluster: n.cluster, Port: n.port,
		Keep: func(promised quorate.NodeID) error { return keepPromise(n.settings.DataDir, promised) },
	}
	if !greeter.State {
		if greeter.Promised, err = readPromise(n.settings.DataDir); err != nil {
			return err
		}
	}
	n.greeter = metalink.NewGreeter(greeter)
	return nil
}

// cluster returns the cluster that the node belongs to, or zero before it has entered
// one.
func (n *Node) cluster() quorate.ClusterID {
	if id := n.entered.Load(); id != nil {
		return *id
	}
	return quorate.ClusterID{}
}

// enterCluster determines which cluster the node belongs to. It returns the metadata
// nodes of that cluster that it found on the way. Only a first start has to search. It
// waits for other nodes until the context ends.
func (n *Node) enterCluster(ctx context.Context) ([]metalink.MetaNode, error) {
	if !n.identity.Cluster.IsZero() {
		return nil, forgetPromise(n.settings.DataDir) // it was kept up to here
	}
	origin, err := n.findOrigin(ctx)
	if err != nil {
		if n.settings.Cluster.Join != "" {
			err = fmt.Errorf("%w\nA node that joins a running cluster must not have restore.from", err)
		}
		return nil, fmt.Errorf("restore.from: %w", err)
	}
	decision, err := metalink.Discover(ctx, metalink.DiscoverConfig{
		Port: n.port, Greeter: n.greeter, Addresses: n.joinAddresses(), Lookup: lookup, Expect: n.settings.Cluster.Expect, Logger: n.logger,
	})
	if err != nil {
		return nil, fmt.Errorf("find the cluster: %w", err)
	}
	cluster := decision.Cluster
	if decision.Found {
		cluster = quorate.NewClusterID()
	}
	switch {
	case origin != nil && origin.Cluster == cluster:
		err = fmt.Errorf("restore.from: cluster.join leads to the running cluster %s, whose archive this is; give the nodes of a restore only each other's addresses, or remove restore.from to join it", cluster)
	case origin != nil && decision.Found:
		err = n.foundFrom(ctx, origin, cluster)
	default:
		err = n.identity.Enter(n.settings.DataDir, cluster, decision.Found)
	}
	if err != nil {
		return nil, err
	}
	n.entered.Store(&cluster)
	if err := forgetPromise(n.settings.DataDir); err != nil {
		return nil, err
	}
	n.logger.Info("cluster entered", "cluster", cluster, "founded", decision.Found)
	return decision.Meta, nil
}

func (n *Node) joinAddresses() []string { return config.Split(n.settings.Cluster.Join) }

// spec returns the node's description of itself for the metadata.
func (n *Node) spec() metasvc.NodeSpec {
	spec := metasvc.NodeSpec{ID: n.identity.Node, Zone: n.settings.Cluster.Zone, Address: n.settings.Peer.Advertise}
	if spec.Address == "" {
		spec.Address = n.peers.Addr().String()
	}
	for _, role := range config.Split(n.settings.Cluster.Roles) {
		switch strings.ToLower(role) {
		case "meta":
			spec.Roles |= metasvc.RoleMeta
		case "data":
			spec.Roles |= metasvc.RoleData
		case "gateway":
			spec.Roles |= metasvc.RoleGateway
		}
	}
	return spec
}

// addressOf returns the address of another node's port.
func (n *Node) addressOf(id quorate.NodeID) (string, bool) {
	meta := n.metaOf.Load()
	if meta == nil {
		return "", false
	}
	return meta.Link.Address(id)
}

// lookup returns all addresses behind a host:port, because one name may stand for all
// nodes, like that of a headless service. A name with one address, or with one IPv4 and
// one IPv6 address, is returned as it is. So is a name that cannot be resolved now,
// because dialling it will report the reason.
func lookup(ctx context.Context, address string) []string {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return []string{address}
	}
	found, err := net.DefaultResolver.LookupHost(ctx, host)
	six := 0
	for _, ip := range found {
		if strings.Contains(ip, ":") {
			six++
		}
	}
	if err != nil || max(six, len(found)-six) < 2 {
		return []string{address}
	}
	for i, ip := range found {
		found[i] = net.JoinHostPort(ip, port)
	}
	return found
}

// openMeta opens the metadata service with the node's replica, if it has one. known are
// metadata nodes that were found while entering the cluster.
func (n *Node) openMeta(ctx context.Context, known []metalink.MetaNode) (*metanode.Service, error) {
	s, err := metanode.Open(ctx, metanode.Config{
		Settings: &n.settings, Live: n.live, Identity: &n.identity, Spec: n.spec(), Formats: n.formats, Host: n.host,
		Link: metalink.Config{
			Self: n.identity.Node, Port: n.port, Greeter: n.greeter, Addresses: n.joinAddresses(), Address: n.spec().Address,
			Formats: quorate.SupportedFormats(), Lookup: lookup, Logger: n.logger, Registerer: n.options.Registry,
		},
		Known: func() []metalink.MetaNode { return append(known, n.seenNodes()...) },
		Holds: n.holdsMeta.Store, Fail: n.status.fail, Now: n.options.Now, Logger: n.logger, Registerer: n.options.Registry,
	})
	if err != nil {
		return nil, err
	}
	n.metaOf.Store(s)
	if err := s.OpenReplica(ctx); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}
