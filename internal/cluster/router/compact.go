package router

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/metasvc"
	"github.com/quorate/quorate/raftset"
)

// compactSet makes every replica of an open set rewrite its samples without the deleted
// ones. To publish the rewritten files when its log has nothing new, a replica needs a
// log entry, and only the leader can commit one. When the leader answers, its rewrite
// is done. A follower refuses, but remembers the request and rewrites its samples at
// the next flush, which that entry triggers. So compactSet waits for one success only.
func (r *Router) compactSet(ctx context.Context, id quorate.ReplicaSetID) error {
	if r.peers == nil {
		return r.compact(ctx, id)
	}
	return retry(ctx, func(ctx context.Context) error {
		current, err := r.meta.AwaitMap(ctx, nil)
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
			all.Go(func() { errs[i] = r.compactAt(ctx, m.Node, set.ID) })
		}
		all.Wait()
		for _, err := range errs {
			if err == nil {
				return nil
			}
		}
		return fmt.Errorf("compact set %v: %w", set.ID, strongest(errs))
	})
}

// compactAt makes the replica on one node rewrite its samples.
func (r *Router) compactAt(ctx context.Context, node quorate.NodeID, set quorate.ReplicaSetID) error {
	if node != r.self {
		_, err := r.askPatiently(ctx, node, methodCompact, setRequest{Set: set}.encode())
		return err
	}
	replica, err := r.replicas.Get(set)
	if err != nil {
		return err
	}
	return r.compactHere(ctx, replica)
}

// compactHere makes a replica on this node rewrite its samples.
func (r *Router) compactHere(ctx context.Context, replica *Replica) error {
	err := r.compact(ctx, replica.Set())
	var notLeader *raftset.NotLeaderError
	if errors.As(err, &notLeader) || errors.Is(err, raftset.ErrStopped) {
		return retriable(err)
	}
	return err
}
