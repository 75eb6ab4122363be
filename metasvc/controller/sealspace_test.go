package controller

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/metasvc/clusterstate"
	"github.com/quorate/quorate/metasvc/metatest"
)

func TestProtocol14AMajorityWithSpaceSeals(t *testing.T) {
	s := newSimulation(t, "abc", shards(1)).start()
	id := s.setsAt(s.now)[0].ID
	s.space["n3"] = SpaceFull
	s.run(metatest.Day, time.Hour)
	set := s.Machine.Snapshot().Sets[id]
	require.Equal(t, clusterstate.ReplicaSetSealed, set.State)
	require.Len(t, set.Reports, 2)
}

func TestProtocol14ASetLeavesFullNodesBeforeItsSeal(t *testing.T) {
	for zones, full := range map[string][]string{"a": {"n1"}, "abc": {"n2", "n3"}} {
		s := newSimulation(t, zones, func(p *clusterstate.PolicySpec) { p.Replicas = len(zones) }).start()
		s.bytesPerDay = gib
		id := s.setsAt(s.now)[0].ID
		for _, name := range full {
			s.space[name] = SpaceFull
		}
		s.run(metatest.Day, time.Hour)
		require.Nil(t, s.Machine.Snapshot().Sets[id].Intent, zones)

		s.add(zones)
		s.runToRest(time.Minute)
		set := s.Machine.Snapshot().Sets[id]
		require.Equal(t, clusterstate.ReplicaSetSealed, set.State, zones)
		for _, m := range set.Members {
			require.NotContains(t, full, m.Node.Name, zones)
		}
	}
}

func TestADrainNamesTheSealThatLacksSpace(t *testing.T) {
	s := newSimulation(t, "abc", shards(1)).start()
	id := s.setsAt(s.now)[0].ID
	s.bytesPerDay = gib
	s.space = map[string]Space{"n2": SpaceFull, "n3": SpaceFull}
	s.run(metatest.Day, time.Hour)
	s.apply(clusterstate.BeginIntent{Set: id, Kind: clusterstate.IntentSeal, Term: 1, Payload: clusterstate.EncodePurgingSeal(nil, nil, nil)})
	s.add("c")
	s.apply(clusterstate.DrainNode{Node: s.nodes[2].ID})
	s.run(3*time.Hour, 10*time.Minute)
	moves := s.controller.Moves()
	require.Len(t, moves, 1)
	require.Contains(t, moves[0].Blocked, "needs free space")
}

func TestProtocol14ASealCountsOnlyMembersThatCanReport(t *testing.T) {
	w := newWard(t, "a", "b", "c")
	id := w.bucket(metatest.Hours(0, 24), "n1 n2 n3")[0]
	w.seal(id)
	above := w.overlay(id)
	base, overlay := w.state().Sets[id], w.state().Sets[above]
	require.False(t, w.view().awaitsMembers(overlay))

	for _, broken := range []*clusterstate.ReplicaSet{base, overlay} {
		w.sick["n3"] = []SetBeat{{Set: broken.ID, Replica: broken.Members[2].Replica, Broken: true}}
		require.Equal(t, []quorate.ReplicaID{overlay.Members[0].Replica, overlay.Members[1].Replica}, w.view().live(overlay))
		require.False(t, w.view().awaitsMembers(overlay))
	}
	clear(w.sick)

	elected := w.view()
	elected.leadingSince, elected.nodesDeclare = w.now, true
	require.True(t, elected.awaitsMembers(overlay), "a new leader does not know the disks yet")

	w.space["n3"] = SpaceFull
	require.True(t, w.view().awaitsMembers(overlay), "a full node keeps its readable base")
}
