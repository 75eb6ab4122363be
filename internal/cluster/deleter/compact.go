package deleter

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/cluster/replicas"
	"github.com/quorate/quorate/internal/cluster/retry"
	"github.com/quorate/quorate/internal/nodeproto"
	"github.com/quorate/quorate/metasvc"
	"github.com/quorate/quorate/raftset"
)

// compactSet makes every replica of an open set rewrite its samples without the deleted
// ones. To publish the rewritten files when its log has nothing new, a replica needs a
// log entry, and only the leader can commit one. When the leader answers, its rewrite
// is done. A follower refuses, but remembers the request and rewrites its samples at
// the next flush, which that entry triggers. So compactSet waits for one success only.
func (d *Deleter) compactSet(ctx context.Context, id quorate.ReplicaSetID) error {
	if d.router.Peers() == nil {
		return d.compact(ctx, id)
	}
	return retry.Do(ctx, func(ctx context.Context) error {
		current, err := d.meta.AwaitMap(ctx, nil)
		if err != nil {
			return err
		}
		set := current.Set(id) // it may have moved
		if set == nil || set.State == metasvc.ReplicaSetDropping || set.State == metasvc.ReplicaSetSealed {
			return nil
		}
		errs := make([]error, len(set.Members))
		var all sync.WaitGroup
		for i, m := range set.Members {
			all.Go(func() { errs[i] = d.compactAt(ctx, m.Node, set.ID) })
		}
		all.Wait()
		for _, err := range errs {
			if err == nil {
				return nil
			}
		}
		return fmt.Errorf("compact set %v: %w", set.ID, retry.Join(errs))
	})
}

// compactAt makes the replica on one node rewrite its samples.
func (d *Deleter) compactAt(ctx context.Context, node quorate.NodeID, set quorate.ReplicaSetID) error {
	if node != d.router.Self() {
		_, err := d.router.Call(ctx, node, nodeproto.MethodSetCompact, set)
		return err
	}
	replica, err := d.replicas.Get(set)
	if err != nil {
		return err
	}
	return d.compactHere(ctx, replica)
}

// compactHere makes a replica on this node rewrite its samples.
func (d *Deleter) compactHere(ctx context.Context, replica *replicas.Replica) error {
	err := d.compact(ctx, replica.Set())
	var notLeader *raftset.NotLeaderError
	if errors.As(err, &notLeader) || errors.Is(err, raftset.ErrStopped) {
		return retry.Mark(err)
	}
	return err
}

// handleCompact rewrites the samples of the replica here and answers when that is done.
func (d *Deleter) handleCompact(ctx context.Context, _ quorate.NodeID, req []byte) ([]byte, error) {
	return d.router.Serve(req, func(replica *replicas.Replica, _ []byte) (*nodeproto.SetResponse, error) {
		return &nodeproto.SetResponse{}, d.compactHere(ctx, replica)
	})
}
