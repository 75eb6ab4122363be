package admin

import (
	"context"
	"encoding/hex"
	"net/http"
	"slices"
	"sync"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/nodeproto"
)

// Checksum is the checksum of one replica's samples.
type Checksum struct {
	Set      quorate.ReplicaSetID `json:"set"`
	Replica  quorate.ReplicaID    `json:"replica"`
	Node     string               `json:"node"`
	Applied  uint64               `json:"applied_index"`
	Samples  uint64               `json:"samples"`
	Checksum string               `json:"checksum"`
	// Sealed means that the checksum was recorded at the set's seal, not computed now.
	Sealed bool   `json:"sealed,omitempty"`
	Error  string `json:"error,omitempty"`
}

// checksums lists the checksums of this node's replicas.
func (a *setAPI) checksums(r *http.Request) (any, error) {
	return a.localChecksums(r.Context(), 0)
}

// localChecksums returns the checksums of this node's open replicas: of one set, or of
// all if set is 0. For an open set, the checksum covers its samples up to the index,
// and two replicas at the same index must agree. For a sealed set, it is the checksum
// of the seal.
func (a *setAPI) localChecksums(ctx context.Context, set quorate.ReplicaSetID) ([]Checksum, error) {
	list := []Checksum{}
	for _, s := range a.local.Sets() {
		if set != 0 && s.Record.ID != set {
			continue
		}
		c := Checksum{Set: s.Record.ID, Replica: s.Replica, Node: a.self.Name}
		if held, err := a.local.Checksum(ctx, s.Record); err != nil {
			c.Error = err.Error()
		} else {
			c.Applied, c.Samples, c.Checksum, c.Sealed = held.Index, held.Samples, hex.EncodeToString(held.Sum[:]), held.Sealed
		}
		list = append(list, c)
	}
	return list, ctx.Err()
}

// setChecksums asks all nodes with a replica of a set for its checksum.
func (a *setAPI) setChecksums(r *http.Request) (any, error) {
	set, err := findSet(a.client.Map(), r)
	if err != nil {
		return nil, err
	}
	lists := make([][]Checksum, len(set.Members))
	var wait sync.WaitGroup
	for i, m := range set.Members {
		wait.Go(func() {
			list, err := a.askChecksums(r.Context(), m.Node, set.ID)
			if err != nil {
				list = []Checksum{{Set: set.ID, Replica: m.Replica, Node: m.Node.Name, Error: err.Error()}}
			} else if len(list) == 0 {
				list = []Checksum{{Set: set.ID, Replica: m.Replica, Node: m.Node.Name, Error: "its node does not have it yet"}}
			}
			lists[i] = list
		})
	}
	wait.Wait()
	return append([]Checksum{}, slices.Concat(lists...)...), nil
}

func (a *setAPI) askChecksums(ctx context.Context, node quorate.NodeID, set quorate.ReplicaSetID) (list []Checksum, err error) {
	if node == a.self {
		return a.localChecksums(ctx, set)
	}
	err = a.cluster.askShown(ctx, node, methodChecksums, &nodeproto.InspectRequest{Set: uint64(set)}, &list)
	return list, err
}
