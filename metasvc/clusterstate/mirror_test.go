package clusterstate_test

import (
	"reflect"
	"slices"

	"pgregory.net/rapid"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/metasvc/clusterstate"
)

// mapAt is a map that a mirror has built from changes, with the state of the same moment.
type mapAt struct {
	m *clusterstate.Map
	s *clusterstate.State
}

// check compares what the map answers with a walk over all records of the state.
func (at mapAt) check(t *rapid.T) {
	sets := clusterstate.ByKey(at.s.Sets)
	if !slices.Equal(at.m.Sets(), sets) {
		t.Fatalf("map %d has the sets %v, want %v", at.m.Version, at.m.Sets(), sets)
	}
	for _, b := range at.s.Buckets {
		if b.State != clusterstate.BucketDropping {
			at.checkBucket(t, b)
		}
	}
	for id, node := range at.s.Nodes {
		if at.m.Node(id) != node {
			t.Fatalf("map %d has node %+v, want %+v", at.m.Version, at.m.Node(id), node)
		}
		at.checkReplicas(t, sets, id)
	}
}

func (at mapAt) checkBucket(t *rapid.T, record *clusterstate.BucketRecord) {
	b := at.m.Bucket(record.Policy, record.Range.Start)
	if b == nil || !reflect.DeepEqual(b.BucketRecord, *record) {
		t.Fatalf("map %d has bucket %+v, want %+v", at.m.Version, b, record)
	}
	for shard, id := range record.SetIDs {
		if b.Sets[shard] != at.s.Sets[id] || b.Overlays[shard] != at.s.Sets[record.OverlayIDs[shard]] || at.m.BucketOf(b.Sets[shard]) != b {
			t.Fatalf("map %d has other sets for shard %d of bucket %d", at.m.Version, shard, b.ID)
		}
	}
}

func (at mapAt) checkReplicas(t *rapid.T, sets []*clusterstate.ReplicaSet, node quorate.NodeID) {
	type replicaOf struct {
		set *clusterstate.ReplicaSet
		id  quorate.ReplicaID
	}
	var on, left, wantOn, wantLeft []replicaOf
	for set, id := range at.m.SetsOn(node) {
		on = append(on, replicaOf{set, id})
	}
	for set, id := range at.m.LeftOn(node) {
		left = append(left, replicaOf{set, id})
	}
	for _, set := range sets {
		add, _, _ := set.MemberChange()
		if m, member := set.MemberOn(node); member {
			wantOn = append(wantOn, replicaOf{set, m.Replica})
		} else if add.Node == node {
			wantOn = append(wantOn, replicaOf{set, add.Replica})
		}
		for _, m := range set.Left {
			if m.Node == node {
				wantLeft = append(wantLeft, replicaOf{set, m.Replica})
			}
		}
	}
	if !slices.Equal(on, wantOn) || !slices.Equal(left, wantLeft) {
		t.Fatalf("in map %d, node %s has %v and has left %v; want %v and %v", at.m.Version, node, on, left, wantOn, wantLeft)
	}
}
