package deleter_test

import (
	"context"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/quorate/quorate"
	. "github.com/quorate/quorate/internal/testing/testrig"
)

func TestCleaningTombstonesReplacesTheFilesThatHaveAny(t *testing.T) {
	r := NewRig(t)
	r.Keep(t)
	var mu sync.Mutex
	var compacted []quorate.ReplicaSetID
	r.Compact = func(_ context.Context, set quorate.ReplicaSetID) error {
		mu.Lock()
		defer mu.Unlock()
		compacted = append(compacted, set)
		return nil
	}
	var all []Metric // series of both shards
	for _, s := range []string{"a", "b", "c", "d", "e", "f"} {
		all = append(all, Metric{labels.FromStrings("__name__", "m", "s", s), []Float{{At(-7200), 1}, {At(-3600), 1}, {At(0), 1}}})
	}
	r.MustWrite(t, all...)
	r.Seal(t, At(-7200))
	r.Seal(t, At(-3600))
	// Late samples stay, in the one shard that has them.
	r.MustWrite(t, Metric{all[0].Labels, []Float{{At(-3500), 2}}})
	r.MustDelete(t, At(-3600), At(-3600), Named("m"))
	want := r.Read(t, Named("m"))
	before := r.Client.Map()
	if err := r.CleanTombstones(t.Context(), r.Tenant); err != nil {
		t.Fatal(err)
	}
	after := r.Client.Map()
	if deletionsAt(r, At(-3600)) != 0 {
		t.Error("deletions are kept after tombstones were cleaned")
	}
	for shard := range 2 {
		if b, a := before.Bucket(1, At(-3600)), after.Bucket(1, At(-3600)); b.SetIDs[shard] == a.SetIDs[shard] || a.Overlays[shard] != nil {
			t.Errorf("shard %d has the file with what was deleted", shard)
		}
		if b, a := before.Bucket(1, At(-7200)), after.Bucket(1, At(-7200)); b.SetIDs[shard] != a.SetIDs[shard] {
			t.Errorf("shard %d was rewritten, and nothing was deleted from it", shard)
		}
	}
	open := slices.Concat(after.Bucket(1, At(0)).SetIDs, after.Bucket(1, At(3600)).SetIDs)
	slices.Sort(compacted)
	if !slices.Equal(compacted, open) {
		t.Errorf("open sets %v were compacted, want %v", compacted, open)
	}
	Expect(t, r.Read(t, Named("m")), want...)
}

func TestTombstonesAreCleanedOnOtherNodes(t *testing.T) {
	r := NewRigOf(t, 2)
	var mu sync.Mutex
	compacted := map[quorate.NodeID]int{}
	for node, h := range r.Homes {
		h.Compact = func(context.Context, quorate.ReplicaSetID) error {
			mu.Lock()
			defer mu.Unlock()
			compacted[node]++
			return nil
		}
	}
	if err := r.CleanTombstones(t.Context(), r.Tenant); err != nil {
		t.Fatal(err)
	}
	if compacted[r.Nodes[0]] != 4 || compacted[r.Nodes[1]] != 4 {
		t.Errorf("sets were compacted %v, want four on each node", compacted)
	}
	for _, h := range r.Homes {
		h.Compact = func(context.Context, quorate.ReplicaSetID) error {
			return quorate.Errorf(quorate.Internal, "the disk is broken")
		}
	}
	if err := r.CleanTombstones(t.Context(), r.Tenant); err == nil || !strings.Contains(err.Error(), "the disk is broken") {
		t.Errorf("got %v", err)
	}
}
