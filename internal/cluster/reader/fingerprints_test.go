package reader

import (
	"context"
	"crypto/sha512"
	"fmt"
	"testing"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/cluster/writer"
	"github.com/quorate/quorate/internal/nodeproto"
	"github.com/quorate/quorate/internal/testing/testwait"
	"github.com/quorate/quorate/internal/wire"
	"github.com/quorate/quorate/metasvc"
)

func (r *rig) checkRefs(t testing.TB) {
	t.Helper()
	r.leader.do(t, metasvc.ActivateFormat{Format: wire.RefCheckFormat, Term: 1})
	testwait.For(t, "the format in the map", func() bool { return r.client.Map().Format() == wire.RefCheckFormat })
}

// newRigWithoutCache is newRigOf with a route cache that is full after one series.
func newRigWithoutCache(t *testing.T, others int) *rig {
	t.Helper()
	r := newRigOf(t, others)
	r.checkRefs(t)
	r.Writer = writer.New(writer.Config{Router: r.router, Meta: &r.live, Replicas: r.replicas, Now: r.clock, RouteCacheBytes: 1})
	t.Cleanup(r.Writer.Close)
	return r
}

// longSeries is manySeries with labels that no compression gets below 64 bytes.
func longSeries(n int, ts int64) []metric {
	all := manySeries(n, ts)
	for i := range all {
		all[i].labels = labels.NewBuilder(all[i].labels).Set("uid", fmt.Sprintf("%x", sha512.Sum512(fmt.Append(nil, i)))).Labels()
	}
	return all
}

func (r *rig) logBytes() (n int64) {
	for _, replica := range r.allReplicas() {
		n += replica.Group().Status().LogBytes
	}
	return n
}

func TestOnlyTheLabelsOfNewSeriesEnterTheLog(t *testing.T) {
	for _, others := range []int{0, 2} {
		r, want := newRigWithoutCache(t, others), newRig(t)
		for round, n := range []int{200, 200, 210, 210} {
			before, request := r.logBytes(), longSeries(n, at(int64(round)))
			request[7].floats = append(request[7].floats, float{at(int64(round)), -1}) // a conflict
			got, s, gotErr := r.write(t, request...)
			wanted, _, wantErr := want.write(t, request...)
			require.Equal(t, wanted, got)
			require.EqualError(t, gotErr, wantErr.Error())
			require.GreaterOrEqual(t, s.parsed, n-1)
			require.Equal(t, round == 0, r.logBytes()-before > int64(20*n), "labels in round %d with %d other nodes", round, others)
		}
		expect(t, r.read(t, named("m")), want.read(t, named("m"))...)
	}
}

func TestKnownSeriesReachAnotherNodeInOneMessage(t *testing.T) {
	r := newRigWithoutCache(t, 2)
	calls := func(seconds int64) [2]int {
		known, plain := r.network.called(string(nodeproto.MethodSetWriteKnown)), r.network.called(string(nodeproto.MethodSetWrite))
		r.mustWrite(t, manySeries(40, at(seconds))[1:]...)
		return [2]int{r.network.called(string(nodeproto.MethodSetWriteKnown)) - known, r.network.called(string(nodeproto.MethodSetWrite)) - plain}
	}
	r.mustWrite(t, manySeries(40, at(0))...)
	require.Equal(t, [2]int{2, 0}, calls(1))

	r.rollBack(t) // the sets have other keys now
	r.awaitLeaders(t)
	require.Equal(t, [2]int{2, 2}, calls(2))
	require.Equal(t, [2]int{2, 0}, calls(3))

	r.network.setHarm(func(_ context.Context, _ quorate.NodeID, method string, message int) error {
		if method == string(nodeproto.MethodSetWriteKnown) && message > 0 {
			return errCut
		}
		return nil
	})
	require.Equal(t, [2]int{2, 2}, calls(4), "the answers are lost")
	require.Equal(t, `{__name__="m", i="0001"}: 2=1 3=1 4=1`, r.read(t, named("m"))[0])
}

func TestANodeCachesAsManyRoutesAsItHoldsSeries(t *testing.T) {
	const n = 60_000
	r := newRigOf(t, 2)
	r.checkRefs(t)
	half, series := r.homes[r.nodes[0]], manySeries(n, at(0))
	parsed := 0
	for range 2 {
		parsed = 0
		for from := 0; from < n; from += 2000 {
			s := &sent{metrics: series[from : from+2000]}
			_, err := half.Append(t.Context(), r.tenant, s.request())
			require.NoError(t, err)
			parsed += s.parsed
		}
	}
	require.InDelta(t, n/2, parsed, 2500)
	require.Less(t, half.RouteCacheBytes(), int64(n/2*52))
}
