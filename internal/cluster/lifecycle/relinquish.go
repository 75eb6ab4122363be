package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/raftset"
)

// handoversAtOnce is how many transfers run in parallel when a node gives up the
// leadership of all its sets. Each takes a few round trips.
const handoversAtOnce = 16

// Relinquish transfers the leadership of every set that a replica here leads to a
// member that has caught up. So nobody has to wait for an election when the node stops.
// The replicas continue as followers, and may be elected again. Sets without such a
// member keep their leader. That is not an error.
//
// The error joins those of all failed transfers. The context bounds the whole call.
func (m *Manager) Relinquish(ctx context.Context) error {
	var (
		wait sync.WaitGroup
		mu   sync.Mutex
		errs []error
	)
	turns := make(chan struct{}, handoversAtOnce)
	for _, g := range m.table.led() {
		if ctx.Err() != nil {
			break
		}
		turns <- struct{}{}
		wait.Go(func() {
			defer func() { <-turns }()
			if err := RelinquishLead(ctx, g); err != nil {
				mu.Lock()
				defer mu.Unlock()
				errs = append(errs, fmt.Errorf("hand set %v over: %w", g.Set(), err))
			}
		})
	}
	wait.Wait()
	return errors.Join(errs...)
}

// RelinquishLead transfers the leadership of a group, if this replica leads and a
// member has caught up.
func RelinquishLead(ctx context.Context, g *raftset.Group) error {
	if _, leads := g.Leadership(); !leads {
		return nil
	}
	to, ok := successor(g, g.Configuration(), g.Replica())
	if !ok {
		return nil
	}
	if err := transfer(ctx, g, to); !errors.Is(err, errNotYet) {
		return err
	}
	return nil // another leads already
}

// TransferLeadership transfers the leadership of a set from this node to another
// replica. It returns nil when that replica leads. Errors come from raftset.Group, or
// are of kind NotFound.
func (m *Manager) TransferLeadership(ctx context.Context, set quorate.ReplicaSetID, to quorate.ReplicaID) error {
	group, open := m.cfg.Host.Group(set)
	if !open {
		return quorate.Errorf(quorate.NotFound, "set %d is not open on node %s", set, m.cfg.Node.Name)
	}
	return group.TransferLeadership(ctx, to)
}
