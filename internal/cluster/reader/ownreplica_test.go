package reader

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/base/waiting"
	"github.com/quorate/quorate/internal/cluster/fitness"
	"github.com/quorate/quorate/internal/cluster/replicas"
	"github.com/quorate/quorate/internal/cluster/router"
	"github.com/quorate/quorate/internal/nodeproto"
	"github.com/quorate/quorate/internal/query/queryctx"
	"github.com/quorate/quorate/internal/testing/testwait"
)

// writtenRig returns a rig whose sets have 20 samples, and a node that does not lead the first set.
func writtenRig(t *testing.T) (r *replicatedRig, follower *testNode) {
	t.Helper()
	r = newReplicatedRig(t)
	require.NoError(t, r.writeBy(r.testNode, manySeries(20, r.start)...))
	require.NoError(t, waiting.For(t.Context(), 2*time.Second))
	return r, r.homes[r.nodes[(slices.Index(r.nodes, r.leaderOf(r.sets[0]))+1)%len(r.nodes)]]
}

// readsElsewhere reads all samples, and reports whether that pinned a view on another node.
func (r *replicatedRig) readsElsewhere(by *testNode, c quorate.Consistency, want int) bool {
	r.t.Helper()
	before := r.network.called(string(nodeproto.MethodSetPin))
	n, warnings, err := r.countBy(by, c)
	require.NoError(r.t, err)
	require.Equal(r.t, want, n)
	require.Equal(r.t, "[]", warnings)
	return r.network.called(string(nodeproto.MethodSetPin)) > before
}

func TestProtocol24EveryMemberReadsItsOwnReplicas(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r, _ := writtenRig(t)
		samples := 20
		for _, c := range []quorate.Consistency{quorate.ConsistencyDefault, quorate.ConsistencyStrong} {
			for _, node := range r.nodes {
				require.NoError(t, r.writeBy(r.testNode, manySeries(20, r.start+int64(samples))...))
				samples += 20
				require.False(t, r.readsElsewhere(r.homes[node], c, samples))
			}
		}
		require.NoError(t, r.DeleteSeries(t.Context(), r.tenant, r.start, r.start, named("m")))
		for _, node := range r.nodes {
			require.False(t, r.readsElsewhere(r.homes[node], quorate.ConsistencyDefault, samples-20))
		}
		require.True(t, r.readsElsewhere(r.testNode, quorate.ConsistencyDefault, samples-20), "it has no replica")
	})
}

func TestAFollowerLeavesItsSetToTheLeader(t *testing.T) {
	t.Parallel()
	for name, harm := range map[string]func(*replicatedRig, *testNode){
		"if it is doubted": func(r *replicatedRig, n *testNode) {
			replica, err := n.replicas.Get(r.sets[0])
			require.NoError(r.t, err)
			replica.DoubtBy(func() bool { return true })
		},
		"if its node is impaired": func(_ *replicatedRig, n *testNode) {
			n.router = router.New(router.Config{
				Meta: &n.live, Replicas: n.replicas, Self: n.router.Self(), Peers: &n.live, Now: n.clock,
				Fitness: func(quorate.NodeID) fitness.Level { return fitness.Impaired },
			})
		},
		"if its leader did not answer": func(r *replicatedRig, n *testNode) {
			require.Error(r.t, n.router.NoAnswer(r.t.Context(), r.leaderOf(r.sets[0]), context.DeadlineExceeded))
		},
		"if it has stopped": func(r *replicatedRig, n *testNode) {
			require.NoError(r.t, r.groups[n.router.Self()][r.sets[0]].Close())
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r, follower := writtenRig(t)
				harm(r, follower)
				require.NoError(t, r.writeBy(r.testNode, manySeries(20, r.start+1)...))
				require.True(t, r.readsElsewhere(follower, quorate.ConsistencyDefault, 40))
			})
		})
	}
}

func TestSizesAreThoseOfTheLeaders(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r, follower := writtenRig(t)
		follower.now = func() time.Time { return time.UnixMilli(r.start) }
		before := r.network.called(string(nodeproto.MethodSetStats))
		stats, _, err := follower.Stats(t.Context(), r.tenant, "__name__", 10)
		require.NoError(t, err)
		require.EqualValues(t, 20, stats.NumSeries)
		require.Greater(t, r.network.called(string(nodeproto.MethodSetStats)), before)
	})
}

// stalling is a context that calls a function when it is asked for its error.
type stalling struct {
	context.Context //nolint:containedctx // it is one
	stall           func()
}

func (s stalling) Err() error {
	s.stall()
	return s.Context.Err()
}

// The read stalls after the first set is confirmed, when it gives up on the second.
func TestProtocol24AViewIsOfTheTermOfItsConfirmation(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r, follower := writtenRig(t)
		self, own := follower.router.Self(), make([]*replicas.Replica, len(r.sets))
		for i, set := range r.sets {
			var err error
			own[i], err = follower.replicas.Get(set)
			require.NoError(t, err)
		}
		view := replicas.PinOwn(t.Context(), own[:1])[0]
		require.NotNil(t, view)
		view.Close()
		for _, node := range r.nodes {
			if node != self {
				require.NoError(t, r.groups[node][r.sets[1]].Close())
			}
		}
		views := replicas.PinOwn(stalling{t.Context(), sync.OnceFunc(func() {
			require.NoError(t, r.groups[r.leaderOf(r.sets[0])][r.sets[0]].TransferLeadership(t.Context(), own[0].ID()))
			testwait.For(t, "the next term", func() bool { return r.leaderOf(r.sets[0]) == self })
		})}, own)
		require.Equal(t, self, r.leaderOf(r.sets[0]), "the read has not stalled; the test shows nothing")
		require.Equal(t, []replicas.View{nil, nil}, views)
	})
}

func TestAnAttemptThatFindsDamageAtAFollowerHasLostItsView(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r, follower := writtenRig(t)
		replica, err := follower.replicas.Get(r.sets[0])
		require.NoError(t, err)
		doubted := false
		replica.DoubtBy(func() bool { return doubted })
		isLost := func(findsDamage bool) bool {
			return queryctx.IsLostView(queryctx.Attempt(t.Context(), func(ctx context.Context) error {
				q, err := follower.Querier(ctx, r.tenant, r.start, r.start+hour-1)
				require.NoError(t, err)
				doubted = findsDamage
				return errors.Join(errors.New("a failed read"), q.Close())
			}))
		}
		require.False(t, isLost(false))
		require.True(t, isLost(true))
		require.False(t, isLost(true), "it has read the leader")
	})
}
