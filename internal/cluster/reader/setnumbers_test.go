package reader

import (
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/cluster/writer"
	"github.com/quorate/quorate/metasvc"
	"github.com/quorate/quorate/raftset"
)

// rollBack replaces all replicas by empty ones, as if their disks were put back.
func (r *rig) rollBack(t *testing.T) {
	t.Helper()
	require.NoError(t, r.host.Close())
	r.dir = t.TempDir()
	var err error
	r.host, err = raftset.NewHost(raftset.HostConfig{Dir: filepath.Join(r.dir, "raft"), LogStore: raftset.MemoryLogs()})
	require.NoError(t, err)
	for _, replica := range r.allReplicas() {
		r.open(t, r.client.Map().Set(replica.Set()))
	}
}

func TestProtocol20CachedRefsOfALostHistoryReachNoOtherSeries(t *testing.T) {
	const n = 40
	r := newRig(t)
	r.checkRefs(t)
	r.mustWrite(t, r.scrape(n, -30)...)

	// Another router brings the same series to the emptied sets, in another order.
	r.rollBack(t)
	other := writer.New(writer.Config{Router: r.router, Meta: r.live.fullMeta, Replicas: r.replicas, Now: r.now})
	defer other.Close()
	reversed := &sent{metrics: r.scrape(n, -20)}
	slices.Reverse(reversed.metrics)
	_, err := other.Append(t.Context(), r.tenant, reversed.request())
	require.NoError(t, err)

	require.Equal(t, n/2, r.mustWrite(t, r.scrape(n, -10)[:n/2]...).parsed)
	refused := r.metric(t, "unknown_refs_total")
	require.InDelta(t, n/2, refused, 0)
	require.Equal(t, n/2, r.mustWrite(t, r.scrape(n, -10)[n/2:]...).parsed)
	require.InDelta(t, refused, r.metric(t, "unknown_refs_total"), 0, "the first refusal discarded all refs of its set")
	require.Zero(t, r.mustWrite(t, r.scrape(n, 0)...).parsed, "the new refs are cached")

	want := newRig(t)
	for _, seconds := range []int64{-20, -10, 0} {
		want.mustWrite(t, want.scrape(n, seconds)...)
	}
	expect(t, r.read(t, named("m")), want.read(t, named("m"))...)
}

func TestRefsOfSetsOfRestoredMetadataAreCached(t *testing.T) {
	const n = 40
	r := newRig(t)
	dump, err := r.leader.machine.Dump(now)
	require.NoError(t, err)
	restored, err := dump.Restore(metasvc.NodeSpec{ID: r.node, Roles: metasvc.AllRoles})
	require.NoError(t, err)
	require.NoError(t, r.leader.machine.Restore(t.Context(), restored.Payload, restored.Index))
	r.leader.index = restored.Index
	start := now.Truncate(time.Hour).UnixMilli() + 2*hour
	r.plan(t, start)
	r.plan(t, start+hour)
	r.awaitLeaders(t)
	require.Greater(t, r.client.Map().Bucket(1, start).Sets[0].ID, quorate.ReplicaSetID(1<<32))

	r.turnTo("14:30:00")
	r.mustWrite(t, r.scrape(n, 0)...)
	require.Zero(t, r.mustWrite(t, r.scrape(n, 1)...).parsed)
	r.turnTo("14:59:50")
	r.mustWrite(t, r.scrape(n, 0)...)
	r.awaitWarmed(t, n)
}
