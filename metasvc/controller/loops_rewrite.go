package controller

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/metasvc/clusterstate"
)

// leastRewrittenLife is how long retention must keep a set for a new version to be worth writing.
const leastRewrittenLife = 7 * 24 * time.Hour

// planRewrite writes sealed sets of an earlier block version again, one at a time and the newest
// first. It waits for everything that is more urgent: purges, late samples, repairs and full disks.
func planRewrite(v view) []Action {
	if !v.steady || v.state.Format() < clusterstate.SummariesFormat || v.crowded() > 0 {
		return nil
	}
	for _, t := range v.state.Tenants {
		if t.Purge != 0 {
			return nil
		}
	}
	var next *clusterstate.ReplicaSet
	for _, set := range v.state.Sets {
		if !v.isOutdated(set) {
			continue
		}
		overlay := v.state.Sets[v.state.Buckets[set.Bucket].OverlayIDs[set.Shard]]
		switch {
		case overlay != nil && !overlay.Unwritten && overlay.State != clusterstate.ReplicaSetForming: // it has late samples, and its seal will come
		case overlay == nil && !v.mayRewrite(set):
		case next == nil || v.rewriteOrder(set, next) < 0:
			next = set
		}
	}
	if next == nil {
		return nil
	}
	return v.rewriteStep(LoopRewrite, fmt.Sprintf("write set %d again in a newer version", next.ID), next)
}

// isOutdated reports whether a set is read from a file of an earlier version than seals write.
func (v view) isOutdated(set *clusterstate.ReplicaSet) bool {
	return set.State == clusterstate.ReplicaSetSealed && !set.Pending && set.Sealed.File.Samples > 0 &&
		set.FileFormat().Versions().Block < v.state.Format().Versions().Block && v.state.Buckets[set.Bucket].State == clusterstate.BucketOpen
}

// isRewrite reports whether the seal of a set only writes its base in a newer version. Such a seal
// keeps the samples that a tenant's retention hides: an upgrade must not be what loses them.
func (v view) isRewrite(set *clusterstate.ReplicaSet) bool {
	return set.Base != 0 && set.Unwritten && v.isOutdated(v.state.Sets[set.Base])
}

// mayRewrite reports whether a set will be kept for a while, and all its members are well.
func (v view) mayRewrite(set *clusterstate.ReplicaSet) bool {
	kept := v.state.Policies[v.state.Buckets[set.Bucket].Policy].Retention - leastRewrittenLife
	return set.Bounds.Range.End > v.now.Add(-kept).UnixMilli() && set.Intent == nil && set.Generation < clusterstate.MaxGeneration &&
		!slices.ContainsFunc(set.Members, func(m clusterstate.Member) bool {
			beat, heard := v.beatOf(m.Node)
			return !heard || v.absent(m.Node) || v.sick[m] != "" || beat.Space > SpaceAmple || v.state.Nodes[m.Node].State != clusterstate.NodeActive
		})
}

// rewriteOrder puts a set that is being written again first, and then the newest.
func (v view) rewriteOrder(a, b *clusterstate.ReplicaSet) int {
	begun := func(set *clusterstate.ReplicaSet) quorate.ReplicaSetID {
		return v.state.Buckets[set.Bucket].OverlayIDs[set.Shard]
	}
	return cmp.Or(cmp.Compare(begun(b), begun(a)), cmp.Compare(b.Bounds.Range.Start, a.Bounds.Range.Start), cmp.Compare(a.ID, b.ID))
}

// rewriteStep returns the next step to write a sealed set again, if one is due: the set gets an
// overlay, which is sealed at once.
func (v view) rewriteStep(loop, why string, set *clusterstate.ReplicaSet) []Action {
	switch overlay := v.state.Sets[v.state.Buckets[set.Bucket].OverlayIDs[set.Shard]]; {
	case overlay == nil:
		return []Action{action(loop, why, clusterstate.PlanOverlay{Base: set.ID, Budget: v.oldSetBudget()})}
	case overlay.Writable() && !overlay.SealAsked && overlay.Intent == nil:
		return []Action{action(loop, why, clusterstate.RequestSeal{Sets: []quorate.ReplicaSetID{overlay.ID}})}
	}
	return nil
}
