package node

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/quorate/quorate"
	idfile "github.com/quorate/quorate/internal/datadir/identity"
	"github.com/quorate/quorate/internal/datadir/volume"
)

// identity is the identity of this node's data directory.
type identity idfile.Identity

const identityName = idfile.FileName

// openIdentity reads the identity of a data directory. An empty or missing directory
// gets a new one with the given name, without a cluster. A directory with files but
// without an identity is refused, and so is another node's. Their owner may have voted
// under an identity that this node does not know (PROTOCOL 16).
func openIdentity(dir, name string) (identity, error) {
	id, summed, err := idfile.Read(dir)
	if errors.Is(err, os.ErrNotExist) {
		return mintIdentity(dir, name)
	}
	if err != nil {
		return identity{}, fmt.Errorf("identity file %s: %w", filepath.Join(dir, identityName), err)
	}
	if id.Node.Name != name {
		return identity{}, fmt.Errorf("data directory %s belongs to node %q, not to %q: a node keeps its name, and a new node needs an empty directory", dir, id.Node.Name, name)
	}
	if !summed {
		// A node must start on a full disk too. After an error the file is still valid,
		// and the next start tries again.
		_ = id.Write(dir)
	}
	return identity(id), nil
}

func mintIdentity(dir, name string) (identity, error) {
	entries, err := volume.ReadDir(dir)
	if err != nil {
		return identity{}, err
	}
	for _, e := range entries {
		// An interrupted first start leaves the temporary file, which is overwritten.
		if e.Name() != lockName && e.Name() != identityName+".tmp" {
			return identity{}, fmt.Errorf("data directory %s has no identity file but holds %q: it is not empty, and not this node's", dir, e.Name())
		}
	}
	id := identity{Node: quorate.NodeID{Name: name, Incarnation: quorate.NewIncarnation()}}
	return id, id.save(dir)
}

// enter makes a node without a cluster a member of one, permanently. If the node founds
// the cluster, it also gets the first replica of the metadata group.
func (id *identity) enter(dir string, cluster quorate.ClusterID, founder bool) error {
	entered := *id
	entered.Cluster = cluster
	if founder {
		entered.MetaReplica = firstMetaReplica
	}
	return id.become(dir, entered)
}

// holdMeta records which replica of the metadata group the directory has; 0 means none.
// It must be called when the replica's files exist and before the replica is opened,
// because from then on it may have voted.
func (id *identity) holdMeta(dir string, replica quorate.ReplicaID) error {
	holding := *id
	holding.MetaReplica = replica
	return id.become(dir, holding)
}

func (id *identity) become(dir string, next identity) error {
	if err := next.save(dir); err != nil {
		return err
	}
	// Assign field by field, because others read the node's name at the same time.
	id.Cluster, id.MetaReplica = next.Cluster, next.MetaReplica
	return nil
}

func (id *identity) save(dir string) error { return idfile.Identity(*id).Write(dir) }
