package ruledir

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/types/known/emptypb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/nodeproto"
	"github.com/quorate/quorate/metasvc"
)

const (
	// methodDigest asks a node for Status.Digest.
	methodDigest = "rules.digest"
	voteTimeout  = 2 * time.Second
)

func (l *Loader) handleVotes() {
	l.config.Peers.Handle(methodDigest, nodeproto.Answer(func(context.Context, quorate.NodeID, *emptypb.Empty) (*wrapperspb.StringValue, error) {
		return wrapperspb.String(l.Status().Digest), nil
	}))
}

// majorityHas reports whether more than half of all nodes have this node's files. Nodes that do not
// answer count against them, and so do earlier versions.
func (l *Loader) majorityHas(ctx context.Context, digest string) bool {
	ctx, cancel := context.WithTimeout(ctx, voteTimeout)
	defer cancel()
	var nodes int64
	var votes atomic.Int64
	var asked sync.WaitGroup
	for _, n := range l.config.Metadata.Map().Nodes() {
		if n.State == metasvc.NodeRemoved {
			continue
		}
		nodes++
		asked.Go(func() {
			if n.ID == l.config.Self || l.has(ctx, n.ID, digest) {
				votes.Add(1)
			}
		})
	}
	asked.Wait()
	return 2*votes.Load() > nodes
}

func (l *Loader) has(ctx context.Context, node quorate.NodeID, digest string) bool {
	var answer wrapperspb.StringValue
	err := nodeproto.Call(&emptypb.Empty{}, &answer, func(b []byte) ([]byte, error) { return l.config.Peers.Call(ctx, node, methodDigest, b) })
	return err == nil && answer.GetValue() == digest
}
