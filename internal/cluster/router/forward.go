package router

import (
	"context"
	"errors"
	"fmt"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/nodeproto"
	"github.com/quorate/quorate/internal/wire"
	"github.com/quorate/quorate/metasvc"
	"github.com/quorate/quorate/raftset"
	"github.com/quorate/quorate/tsdbshard"
)

// forwardTimeout bounds how long a write waits for one node to which it was forwarded.
// It is meant for a node that hangs: a broken connection fails at once.
const forwardTimeout = 5 * time.Second

// write makes the leader of a set apply an encoded batch: the replica on this node, or
// another node's after one forward.
func (r *Router) write(ctx context.Context, set quorate.ReplicaSetID, batch []byte) (*wire.BatchResult, error) {
	replica, err := r.replicas.Get(set)
	if err == nil {
		var result *wire.BatchResult
		if result, err = r.writeHere(ctx, replica, batch); err == nil {
			return result, nil
		}
	}
	if !r.mayForward(err) {
		return nil, err
	}
	answer, resent, err := r.forward(ctx, methodWrite, setRequest{set, batch}, err)
	if err != nil {
		return nil, err
	}
	result, err := readBatchResult(answer.GetWritten())
	if err == nil {
		result.Resent = resent
	}
	return result, err
}

// delete makes the leader of a set apply an encoded wire.Deletion, in the same way as
// write.
func (r *Router) delete(ctx context.Context, set quorate.ReplicaSetID, deletion []byte) (*tsdbshard.DeleteResult, error) {
	replica, err := r.replicas.Get(set)
	if err == nil {
		var result *tsdbshard.DeleteResult
		if result, err = replica.Delete(ctx, deletion); err == nil {
			return result, nil
		}
	}
	if !r.mayForward(err) {
		return nil, err
	}
	answer, _, err := r.forward(ctx, methodDelete, setRequest{set, deletion}, err)
	if err != nil {
		return nil, err
	}
	return readDeleteResult(answer.GetDeleted())
}

// mayForward reports whether to forward a request that this node could not execute. It
// does if no replica here leads. If a leader here has refused the request, or does not
// know its outcome, no other node knows better.
func (r *Router) mayForward(err error) bool {
	if r.peers == nil {
		return false
	}
	var notLeader *raftset.NotLeaderError
	return errors.Is(err, errNoReplica) || errors.As(err, &notLeader) ||
		errors.Is(err, raftset.ErrStopped) || errors.Is(err, raftset.ErrBroken) || errors.Is(err, tsdbshard.ErrNotOpen)
}

// leaderIn returns the leader that an error names, or zero if it names none.
func leaderIn(err error) quorate.NodeID {
	var notLeader *raftset.NotLeaderError
	if errors.As(err, &notLeader) && notLeader.Leader.Replica != 0 {
		return notLeader.Leader.Node
	}
	var refused *refusal
	if errors.As(err, &refused) {
		return refused.Leader
	}
	var replaced *replacedError
	if errors.As(err, &replaced) {
		return replaced.leader
	}
	return quorate.NodeID{}
}

// forward sends a request to a set's leader. It asks one member after the other, all
// within one attempt of the retry loop, which pauses before the next attempt. A member
// that does not lead names the leader, which is asked next. If a member does not
// answer, another one is asked. A request with an unknown outcome is sent again too,
// because applying it twice changes nothing. Local is the error that says why this node
// cannot execute the request itself. resent means that an earlier attempt may have been executed too.
func (r *Router) forward(ctx context.Context, method string, req setRequest, local error) (_ *nodeproto.SetResponse, resent bool, _ error) {
	set, err := r.newestRecord(ctx, req.Set)
	if err != nil {
		return nil, false, err
	}
	known := leaderIn(local)
	s := r.searchLeader(set, known)
	s.tried = append(s.tried, r.self)
	encoded := req.encode()
	var errs []error
	for node, ok := s.next(); ok; node, ok = s.next() {
		asking := succession{router: r, node: node, sets: []quorate.ReplicaSetID{req.Set}}
		answer, err := r.ask(ctx, node, method, encoded, func(ctx context.Context) quorate.NodeID {
			if leader := r.leaderFromHere(req.Set); leader != (quorate.NodeID{}) && leader != node && leader != known {
				return leader
			}
			return asking.successor(ctx)
		})
		r.metrics.forwarded.WithLabelValues(method, resultOf(err)).Inc()
		if err == nil {
			r.peerNotes.leads(node, req.Set)
			return answer, resent, nil
		}
		if !isRetriable(err) {
			return nil, false, fmt.Errorf("set %v: %w", req.Set, err)
		}
		errs = append(errs, err)
		refused, answered := errors.AsType[*refusal](err)
		resent = resent || !answered || refused.Leader == (quorate.NodeID{})
		r.peerNotes.leadsNot(node, req.Set)
		leader := leaderIn(err)
		if leader != (quorate.NodeID{}) {
			s.prefer(leader)
		}
		if ctx.Err() != nil || leader == r.self {
			break // the next attempt finds it here
		}
	}
	if len(errs) == 0 {
		return nil, false, local // there is nobody else to ask
	}
	return nil, false, retriable(quorate.Errorf(quorate.Unavailable, "no node was found that leads set %v: %w", req.Set, errors.Join(append(errs, local)...)))
}

// newestRecord returns a set's record in the newest map.
func (r *Router) newestRecord(ctx context.Context, id quorate.ReplicaSetID) (*metasvc.ReplicaSet, error) {
	m, err := r.meta.AwaitMap(ctx, nil)
	if err != nil {
		return nil, err
	}
	if set := m.Set(id); set != nil {
		return set, nil
	}
	return nil, retriable(quorate.Errorf(quorate.Unavailable, "set %v is not in this node's map any more", id))
}

// ask sends a request to a node and returns its answer. If the node refuses, the
// refusal is the error. If there is no answer, the error is retriable, unless the node
// said something that no other attempt would change. If the answer takes long, ask
// calls successor, which returns the node that leads instead, or zero if it knows of
// none. Once another node leads, ask stops waiting, because the old leader is not
// expected to answer.
func (r *Router) ask(ctx context.Context, node quorate.NodeID, method string, req []byte, successor func(context.Context) quorate.NodeID) (*nodeproto.SetResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, forwardTimeout)
	defer cancel()
	ctx, replace := context.WithCancelCause(ctx)
	defer replace(nil)
	defer whileWaiting(ctx, func(ctx context.Context) bool {
		leader := successor(ctx)
		if leader != (quorate.NodeID{}) {
			replace(&replacedError{leader})
		}
		return leader != quorate.NodeID{}
	})()
	return r.askPatiently(ctx, node, method, req)
}

// askPatiently is ask without its timeout.
func (r *Router) askPatiently(ctx context.Context, node quorate.NodeID, method string, req []byte) (*nodeproto.SetResponse, error) {
	answer, err := r.peers.Call(ctx, node, method, req)
	if err != nil {
		return nil, r.noAnswer(ctx, node, err)
	}
	r.peerNotes.answered(node, true)
	var m nodeproto.SetResponse
	if err := proto.Unmarshal(answer, &m); err != nil {
		return nil, fmt.Errorf("%w: answer of node %s: %w", errMessage, node.Name, err)
	}
	if m.GetRefusal() == nil {
		return &m, nil
	}
	refused, err := readRefusal(m.GetRefusal(), node)
	if err != nil {
		return nil, fmt.Errorf("answer of node %s: %w", node.Name, err)
	}
	return nil, refused.asError()
}

// noAnswer converts the error of a failed call or stream to one that the retry loop
// knows. It also remembers that the node did not answer.
func (r *Router) noAnswer(ctx context.Context, node quorate.NodeID, err error) error {
	var replaced *replacedError
	switch {
	case errors.As(context.Cause(ctx), &replaced), errors.As(err, &replaced):
		r.peerNotes.answered(node, false)
		return retriable(quorate.Errorf(quorate.Unavailable, "node %s: %w", node.Name, replaced))
	case errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded):
		err = quorate.Errorf(quorate.Unavailable, "%w", err)
	case quorate.KindOf(err) != quorate.Unavailable:
		return err
	}
	if !errors.Is(ctx.Err(), context.Canceled) {
		r.peerNotes.answered(node, false)
	}
	return retriable(err)
}
