package node

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/cluster/lineage"
	"github.com/quorate/quorate/internal/cluster/metalink"
	"github.com/quorate/quorate/internal/cluster/metanode"
	"github.com/quorate/quorate/internal/datadir/identity"
	"github.com/quorate/quorate/internal/datadir/salvage"
	"github.com/quorate/quorate/metasvc"
)

// greetingFormat is the first format whose nodes all greet each other.
const greetingFormat quorate.Format = 5

// ErrRestart is wrapped by the error of Start or Close if the node must be started again at once.
var ErrRestart = metanode.ErrRestart

// errMapAbandoned is why a node starts again without its copy of the map.
var errMapAbandoned = fmt.Errorf("%w: disks with the metadata went back in time, so its map may be newer than the cluster's", ErrRestart)

// openLineage reads the history of the data directory.
func (n *Node) openLineage() (err error) {
	n.lineage, err = lineage.Open(lineage.Config{
		Dir: n.settings.DataDir, Self: n.identity.Node, Address: n.spec().Address, Restored: n.settings.Cluster.RestoredDisk,
		Node: kept{n}, Logger: n.logger,
	})
	return err
}

// seenNodes returns the nodes that this one has met, if it has no map. It asks them for
// the metadata then.
func (n *Node) seenNodes() (nodes []metalink.MetaNode) {
	if _, err := os.Stat(filepath.Join(n.settings.DataDir, identity.MetaDir, metasvc.MapFile)); err == nil {
		return nil
	}
	for id, address := range n.lineage.Addresses() {
		nodes = append(nodes, metalink.MetaNode{ID: id, Address: address})
	}
	return nodes
}

// forgetMap sets the node's copy of the map aside. No client may be open.
func (n *Node) forgetMap() error { return salvage.AbandonMap(n.settings.DataDir) }

// kept is the node as its lineage.Keeper sees it. The keeper calls Appends, Hold and Doubt
// only after its start, when the host is open.
type kept struct{ n *Node }

// current returns the node's map, or nil before it has one, and whether it is confirmed.
func (k kept) current() (m *metasvc.Map, confirmed bool) {
	meta := k.n.metaOf.Load()
	if meta == nil {
		return nil, false
	}
	confirmed = meta.Client.MapCurrent()
	return meta.Client.Map(), confirmed
}

// Members implements lineage.Node.
func (k kept) Members() (nodes []quorate.NodeID, confirmed bool) {
	m, confirmed := k.current()
	if m == nil {
		return nil, false
	}
	for _, n := range m.Nodes() {
		if n.State != metasvc.NodeRemoved {
			nodes = append(nodes, n.ID)
		}
	}
	return nodes, confirmed
}

// Removed implements lineage.Node.
func (k kept) Removed(id quorate.NodeID) bool {
	m, confirmed := k.current()
	return confirmed && m.Node(id) != nil && m.Node(id).State == metasvc.NodeRemoved
}

// Places implements lineage.Node.
func (k kept) Places(ctx context.Context) (places []string) {
	for _, address := range k.n.joinAddresses() {
		places = append(places, lookup(ctx, address)...)
	}
	return places
}

// Mixed implements lineage.Node.
func (k kept) Mixed() bool { return k.n.format() < greetingFormat }

// Appends implements lineage.Node.
func (k kept) Appends() uint64 { return k.n.host.Appends() }

// Hold implements lineage.Node.
func (k kept) Hold() error { return k.n.host.Hold() }

// Doubt implements lineage.Node. A node with a metadata replica learns from that whether
// its map is abandoned. Any other node relies on its map only if a leader has just
// confirmed it.
func (k kept) Doubt(rewound quorate.NodeID) error {
	if err := k.n.host.Doubt(rewound); err != nil {
		return err
	}
	switch m, confirmed := k.current(); {
	case k.n.holdsMeta.Load() || confirmed:
	case m == nil:
		k.n.status.fail(errMapAbandoned)
	case m.Cluster != nil:
		if _, votes := m.Cluster.Replica(rewound); votes {
			k.n.status.fail(errMapAbandoned)
		}
	}
	return nil
}

// Fail implements lineage.Node.
func (k kept) Fail(reason error) {
	if errors.Is(reason, lineage.ErrRewound) {
		reason = fmt.Errorf("%w: %w", ErrRestart, reason)
	}
	k.n.status.fail(reason)
}
