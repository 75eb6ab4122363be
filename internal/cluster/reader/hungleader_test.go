package reader

import (
	"context"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/base/waiting"
	"github.com/quorate/quorate/internal/cluster/router"
	"github.com/quorate/quorate/internal/nodeproto"
	"github.com/quorate/quorate/internal/query/queryctx"
	"github.com/quorate/quorate/internal/testing/testwait"
	"github.com/quorate/quorate/metasvc"
)

// A leader that takes a write and hangs is waited for only until another leads, be
// it the node that waits or a third: it will not say so itself.
func TestAWriteDoesNotWaitForALeaderThatWasReplaced(t *testing.T) {
	t.Parallel()
	for name, here := range map[string]bool{"by this node": true, "by another": false} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newReplicatedRig(t)
				if err := r.writeBy(r.testNode, manySeries(20, r.start)...); err != nil {
					t.Fatal(err)
				}
				hung := r.leaderOf(r.sets[0])
				var others []quorate.NodeID
				for _, node := range r.nodes {
					if node != hung {
						others = append(others, node)
					}
				}
				writer, next := others[0], others[1]
				if here {
					next = writer
				}
				var once sync.Once
				hangs := make(chan struct{})
				r.network.setHarm(func(ctx context.Context, to quorate.NodeID, method string, n int) error {
					if to != hung || method != string(nodeproto.MethodSetWrite) || n != 0 {
						return nil
					}
					once.Do(func() { close(hangs) })
					<-ctx.Done()
					return quorate.Errorf(quorate.Unavailable, "%w", ctx.Err())
				})
				done := make(chan error, 1)
				go func() { done <- r.writeBy(r.homes[writer], manySeries(20, r.start+1)...) }()
				<-hangs
				for _, set := range r.sets {
					if r.leaderOf(set) != hung {
						continue
					}
					member, _ := r.client.Map().Set(set).MemberOn(next)
					testwait.Until(t, "the lead to be handed over", func() error {
						return r.groups[hung][set].TransferLeadership(t.Context(), member.Replica)
					})
				}
				begin := time.Now()
				if err := <-done; err != nil {
					t.Fatal(err)
				}
				if took := time.Since(begin); took >= router.ForwardTimeout {
					t.Errorf("the write took %v; a node that hangs is waited for %v, unless another leads", took, router.ForwardTimeout)
				} else {
					t.Logf("the write took %v", took)
				}
			})
		})
	}
}

// abandoning are Links that end the requests to a silent node.
type abandoning struct {
	allLinks
	abandon context.CancelFunc
}

func (a abandoning) Abandon(quorate.NodeID) { a.abandon() }

// silence has a node stop as by SIGSTOP, at the first request of a method: it answers nothing, and no connection breaks.
func (r *replicatedRig) silence(node quorate.NodeID, from string) {
	connected, abandon := context.WithCancel(r.t.Context())
	r.t.Cleanup(abandon)
	r.live.Links = abandoning{abandon: abandon}
	r.network.setHarm(func(ctx context.Context, to quorate.NodeID, method string, _ int) error {
		r.network.mu.Lock()
		p := r.network.ports[node]
		p.silent = p.silent || to == node && method == from
		hangs := p.silent && to == node
		r.network.mu.Unlock()
		if !hangs {
			return nil
		}
		select {
		case <-ctx.Done():
			return quorate.Errorf(quorate.Unavailable, "%w", ctx.Err())
		case <-connected.Done():
			return errCut
		}
	})
}

// The rig's own router has no replica of the sets, so no election tells it anything. The time is virtual.
func TestProtocol27ASilentLeaderCostsANodeWithoutTheSetThreeSecondsAtMost(t *testing.T) {
	t.Parallel()
	for _, method := range []string{string(nodeproto.MethodSetWrite), string(nodeproto.MethodSetPin), string(nodeproto.MethodSetSelect)} {
		t.Run(method, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newReplicatedRig(t)
				require.NoError(t, r.writeBy(r.testNode, manySeries(20, r.start)...))
				r.silence(r.leaderOf(r.sets[0]), method)
				began, want := time.Now(), 20
				if method == string(nodeproto.MethodSetWrite) {
					require.NoError(t, r.writeBy(r.testNode, manySeries(20, r.start+1)...))
					want = 40
				}
				n, _, err := r.countBy(r.testNode, quorate.ConsistencyDefault)
				if method == string(nodeproto.MethodSetSelect) { // promql evaluates such a query again
					require.True(t, queryctx.IsLostView(err), "%v", err)
					n, _, err = r.countBy(r.testNode, quorate.ConsistencyDefault)
				}
				require.NoError(t, err)
				require.Equal(t, want, n)
				require.Greater(t, time.Since(began), time.Second, "no leader was lost")
				require.LessOrEqual(t, time.Since(began), 3*time.Second)
			})
		})
	}
}

func TestABusyNodeKeepsItsViewsWhenAnotherTakesOver(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newReplicatedRig(t)
		require.NoError(t, r.writeBy(r.testNode, manySeries(20, r.start)...))
		r.live.Links = abandoning{abandon: func() { t.Error("a node that answers was abandoned") }}
		q, err := r.Querier(t.Context(), r.tenant, r.start, r.start+hour-1)
		require.NoError(t, err)
		defer q.Close()
		busy := r.leaderOf(r.sets[0])
		r.network.setHarm(func(ctx context.Context, to quorate.NodeID, _ string, n int) error {
			if to != busy || n != 0 {
				return nil
			}
			return waiting.For(ctx, 750*time.Millisecond) // after a second, it would count as silent
		})
		members := r.client.Map().Set(r.sets[0]).Members
		next := members[slices.IndexFunc(members, func(m metasvc.Member) bool { return m.Node != busy })]
		testwait.Until(t, "the lead to be handed over", func() error { return r.groups[busy][r.sets[0]].TransferLeadership(t.Context(), next.Replica) })
		require.NoError(t, waiting.For(t.Context(), 10*time.Second))
		require.Positive(t, r.network.called(string(nodeproto.MethodSetLeads)))
	})
}
