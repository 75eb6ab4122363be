package writer

import (
	"context"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/cluster/replicas"
	"github.com/quorate/quorate/internal/cluster/router"
	"github.com/quorate/quorate/internal/nodeproto"
	"github.com/quorate/quorate/internal/wire"
)

// write makes the leader of a set apply an encoded batch: the replica on this node, or
// another node's after one forward.
func (w *Writer) write(ctx context.Context, set quorate.ReplicaSetID, batch []byte) (*wire.BatchResult, error) {
	replica, err := w.replicas.Get(set)
	if err == nil {
		var result *wire.BatchResult
		if result, err = w.writeHere(ctx, replica, batch); err == nil {
			return result, nil
		}
	}
	if !w.router.MayForward(err) {
		return nil, err
	}
	answer, resent, err := w.router.Forward(ctx, router.MethodWrite, router.SetRequest{Set: set, Command: batch}, err)
	if err != nil {
		return nil, err
	}
	result, err := readBatchResult(answer.GetWritten())
	if err == nil {
		result.Resent = resent
	}
	return result, err
}

// handleWrite writes a batch to the replica here.
func (w *Writer) handleWrite(ctx context.Context, _ quorate.NodeID, req []byte) ([]byte, error) {
	w.workers.NoteWrite()
	return w.router.Serve(req, func(replica *replicas.Replica, command []byte) (*nodeproto.SetResponse, error) {
		result, err := w.writeHere(ctx, replica, command)
		if err != nil {
			return nil, err
		}
		return &nodeproto.SetResponse{Written: batchResultMessage(result)}, nil
	})
}
