package router

import (
	"context"
	"errors"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/nodeproto"
	"github.com/quorate/quorate/raftset"
)

// Register registers the handlers for requests from the routers of other nodes. The
// replica here executes a forwarded request only if it leads. Nothing is forwarded a
// second time.
func (r *Router) Register(h Handlers) {
	h.Handle(methodWrite, r.handleWrite)
	h.Handle(methodDelete, r.handleDelete)
	h.Handle(methodCompact, r.handleCompact)
	h.Handle(methodLeads, r.handleLeads)
	h.Handle(methodLog, r.handleLog)
	h.HandleStream(methodPin, r.handlePin)
	h.HandleStream(methodSelect, r.handleSelect)
	h.HandleStream(methodEvaluate, r.handleEvaluate)
	h.HandleStream(methodList, r.handleList)
	h.HandleStream(methodLabels, r.handleLabels)
	h.HandleStream(methodExemplars, r.handleExemplars)
	h.Handle(methodMetadata, nodeproto.Answer(r.handleMetadata))
	h.Handle(methodStats, nodeproto.Answer(r.handleStats))
	h.Handle(methodCount, nodeproto.Answer(r.handleCount))
}

// handleWrite writes a batch to the replica here.
func (r *Router) handleWrite(ctx context.Context, _ quorate.NodeID, req []byte) ([]byte, error) {
	r.workers.NoteWrite()
	return r.carryOut(req, func(replica *Replica, command []byte) (*nodeproto.SetResponse, error) {
		result, err := r.writeHere(ctx, replica, command)
		if err != nil {
			return nil, err
		}
		return &nodeproto.SetResponse{Written: batchResultMessage(result)}, nil
	})
}

// handleDelete applies a deletion at the replica here.
func (r *Router) handleDelete(ctx context.Context, _ quorate.NodeID, req []byte) ([]byte, error) {
	return r.carryOut(req, func(replica *Replica, command []byte) (*nodeproto.SetResponse, error) {
		result, err := replica.Delete(ctx, command)
		if err != nil {
			return nil, err
		}
		return &nodeproto.SetResponse{Deleted: &nodeproto.DeleteResult{Sealed: result.Sealed, Series: uint64(result.Series)}}, nil
	})
}

// handleCompact rewrites the samples of the replica here and answers when that is done.
func (r *Router) handleCompact(ctx context.Context, _ quorate.NodeID, req []byte) ([]byte, error) {
	return r.carryOut(req, func(replica *Replica, _ []byte) (*nodeproto.SetResponse, error) {
		return &nodeproto.SetResponse{}, r.compactHere(ctx, replica)
	})
}

// carryOut executes a request at the replica of its set.
func (r *Router) carryOut(b []byte, do func(replica *Replica, command []byte) (*nodeproto.SetResponse, error)) ([]byte, error) {
	req, err := decodeSetRequest(b)
	if err != nil {
		return nil, err
	}
	replica, err := r.replicas.Get(req.Set)
	var answer *nodeproto.SetResponse
	if err == nil {
		answer, err = do(replica, req.Command)
	}
	if err != nil {
		answer = &nodeproto.SetResponse{Refusal: r.refusalOf(err).message()}
	}
	return proto.Marshal(answer)
}

// refusalOf converts an error to the refusal that another node receives.
func (r *Router) refusalOf(err error) *refusal {
	refused := &refusal{Retriable: isRetriable(err), Kind: quorate.KindOf(err), Text: err.Error()}
	// This node may name itself as leader for a moment. That is no useful hint.
	if leader := leaderIn(err); leader != r.self {
		refused.Leader = leader
	}
	// Another node may have a working replica, so the error is retriable there.
	if errors.Is(err, raftset.ErrBroken) || errors.Is(err, errNoReplica) {
		refused.Retriable = true
	}
	var kinded *quorate.Error
	if errors.As(err, &kinded) {
		refused.RetryAfter = max(kinded.RetryAfter, 0).Round(time.Millisecond)
	}
	return refused
}
