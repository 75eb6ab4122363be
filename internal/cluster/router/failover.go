package router

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/base/waiting"
	"github.com/quorate/quorate/internal/nodeproto"
)

// lookEvery is how often a request that waits for a node checks whether another node leads now, and how
// long each question may take. A node that hangs cannot say that it was replaced.
const lookEvery = 300 * time.Millisecond

// Links says which nodes this one can reach. *links.Monitor implements it.
type Links interface {
	// Reaches reports whether there is a route to a node. It must be fast.
	Reaches(node quorate.NodeID) bool
	// Abandon makes all requests to a node fail that are in progress.
	Abandon(node quorate.NodeID)
}

// soundLinks are Links that know of no fault.
type soundLinks struct{}

// Reaches implements Links.
func (soundLinks) Reaches(quorate.NodeID) bool { return true }

// Abandon implements Links.
func (soundLinks) Abandon(quorate.NodeID) {}

// replacedError says that a request stopped waiting for a node because another node
// leads.
type replacedError struct{ leader quorate.NodeID }

func (e *replacedError) Error() string {
	return fmt.Sprintf("it did not answer, and node %s leads meanwhile", e.leader.Name)
}

// whileWaiting calls look every lookEvery, until it returns true or ctx ends. The caller must call stop, which
// waits for a look that is under way. A request that is answered in time costs only a timer.
func whileWaiting(ctx context.Context, look func(context.Context) (done bool)) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	ended := make(chan struct{})
	first := time.AfterFunc(lookEvery, func() {
		defer close(ended)
		tick := time.NewTicker(lookEvery)
		defer tick.Stop()
		for ctx.Err() == nil && !look(ctx) {
			_ = waiting.On(ctx, tick.C) // returns ctx's error
		}
	})
	return sync.OnceFunc(func() {
		cancel()
		if !first.Stop() {
			<-ended
		}
	})
}

// successor returns the node that leads one of the sets in place of a node that has fallen silent. It returns zero
// if that node still answers, or if no other leads yet. The members are asked, because this node may have no replica.
func (r *Router) successor(ctx context.Context, silent quorate.NodeID, sets ...quorate.ReplicaSetID) (leader quorate.NodeID) {
	if _, answers := r.askLeads(ctx, silent, sets[0]); answers {
		return leader
	}
	ctx, cancel := context.WithCancel(ctx)
	found, asked := make(chan quorate.NodeID), 0
	for _, id := range sets {
		set, err := r.newestRecord(ctx, id)
		if err != nil {
			continue // the request itself will report it
		}
		for _, member := range set.Members {
			if node := member.Node; node != silent {
				asked++
				go func() { // each is awaited below
					if leads, _ := r.askLeads(ctx, node, id); !leads {
						node = quorate.NodeID{}
					}
					found <- node
				}()
			}
		}
	}
	for range asked {
		if node := <-found; node != (quorate.NodeID{}) {
			leader = node
			cancel()
		}
	}
	cancel()
	return leader
}

// askLeads asks a node whether it leads a set. A node of an earlier version answers that it does not know the question.
func (r *Router) askLeads(ctx context.Context, node quorate.NodeID, set quorate.ReplicaSetID) (leads, answers bool) {
	if node == r.self {
		return r.leaderFromHere(set) == r.self, true
	}
	ctx, cancel := context.WithTimeout(ctx, lookEvery)
	defer cancel()
	b, err := r.peers.Call(ctx, node, methodLeads, setRequest{Set: set}.encode())
	var answer nodeproto.SetResponse
	if err != nil || nodeproto.Read(b, &answer) != nil {
		return false, errors.As(err, new(interface{ NoHandler() bool }))
	}
	return answer.GetRefusal() == nil, true
}

// handleLeads answers without a refusal if the replica here leads.
func (r *Router) handleLeads(_ context.Context, _ quorate.NodeID, req []byte) ([]byte, error) {
	return r.carryOut(req, func(replica *Replica, _ []byte) (*nodeproto.SetResponse, error) {
		if r.leaderFromHere(replica.Set()) != r.self {
			return nil, quorate.Errorf(quorate.Unavailable, "this node does not lead set %v", replica.Set())
		}
		return &nodeproto.SetResponse{}, nil
	})
}
