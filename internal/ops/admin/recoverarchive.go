package admin

import (
	"context"
	"fmt"
	"slices"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/archive"
	"github.com/quorate/quorate/metasvc"
	"github.com/quorate/quorate/metasvc/clusterstate"
)

// archived is what the plan of a recovery knows about the archives.
type archived struct {
	// url is that of the cluster's folder, and point its newest own one, or nil. unread says why that could not be read.
	url    string
	point  *archive.Point
	unread error
	// checkTail and checkSealed read all objects of a set.
	checkTail   func(point string, set quorate.ReplicaSetID) error
	checkSealed func(*metasvc.ReplicaSet) error
}

// readArchived reads the newest point. The context bounds the later checks too.
func (a *API) readArchived(ctx context.Context, m *metasvc.Map) archived {
	found := archived{
		checkTail:   func(point string, set quorate.ReplicaSetID) error { return a.archives.CheckTail(ctx, point, set) },
		checkSealed: func(set *metasvc.ReplicaSet) error { return a.archives.CheckSealed(ctx, set) },
	}
	// Restored metadata may be from before the archive began.
	if url := a.report().Archive.URL; url != "" && !m.Cluster.OnHold() || m.Cluster.Archive.Marker != (clusterstate.ArchiveMarker{}) {
		found.url = (&archive.Folder{URL: url, Cluster: m.Cluster.ID}).String()
		var err error
		if found.point, err = a.backups.Newest(ctx); quorate.KindOf(err) != quorate.NotFound && m.Cluster.Archive.Marker != (clusterstate.ArchiveMarker{}) {
			found.unread = err
		}
	}
	return found
}

// tail returns an open set's tail in the newest point, or nil unless that has samples of its present log.
func (w *wreck) tail(set *metasvc.ReplicaSet) *archive.Tail {
	if w.point == nil || set.Sealed != nil {
		return nil
	}
	tail := w.point.Tail(set.ID)
	if tail == nil || tail.Founder != set.Founder {
		return nil
	}
	if files, _ := tail.Files(); len(files) == 0 {
		return nil
	}
	return tail
}

// isArchiveNewer reports whether a set's tail has something that a source lacks, and the source has no
// later entries. The tail's entries are committed. So a log that is as long, and not of an earlier term, has them.
func (w *wreck) isArchiveNewer(set *metasvc.ReplicaSet, source metasvc.Member) bool {
	tail, r := w.tail(set), w.remains[source]
	return tail != nil && (r.Diverged || r.Term < tail.Last.Term || r.Index < tail.Through || r.Index == tail.Through && r.Damage != "")
}

// betterPoint returns the point whose tail has more of a set than its sources, or "" if there is none.
func (w *wreck) betterPoint(set *metasvc.ReplicaSet, sources []metasvc.Member) string {
	switch {
	case w.tail(set) != nil && (len(sources) == 0 || w.isArchiveNewer(set, w.best(sources))):
		return w.point.Ref.String()
	case len(sources) == 0:
		return set.Point // its node was lost while it read the archive, or cannot read it
	}
	return ""
}

// resume lets a set that would start empty go on from its whole tail in a point.
func (w *wreck) resume(p *RecoveredSet, set *metasvc.ReplicaSet, point string, sources []metasvc.Member) {
	p.Action, p.Source, p.command.Point = ActionRefound, SourceArchive, point
	switch tail := w.tail(set); {
	case tail == nil:
		p.Why, p.command.LostUntil = "it goes on from the same point as before", 0
	case tail.Time > 0:
		p.Why = "the archive has its writes until " + quorate.FormatTime(tail.Time)
	default:
		p.Why = "the archive has only a part of its writes"
	}
	mayHaveMore := func(m metasvc.Member) bool { return w.remains[m].Diverged || w.remains[m].Damage != "" }
	if len(sources) > 0 && !slices.ContainsFunc(sources, mayHaveMore) {
		p.command.LostUntil = 0 // they are only behind, so there is nothing to salvage
	}
}

// takeBack plans to take back what an archive has of a set that goes on without it.
func (w *wreck) takeBack(p *RecoveredSet, set *metasvc.ReplicaSet) {
	fork := clusterstate.Fork{Cause: clusterstate.ForkShards}
	origin, _ := archive.ParseRef(set.Point) // zero if it has none
	if set.AtOrigin {
		origin, _ = archive.ParseRef(w.m.Cluster.Origin.Point) // the restore has written it
	}
	switch {
	case !p.MayLoseWrites:
		return
	case origin.Number != 0 && origin.Cluster != w.m.Cluster.ID && archive.IsLost(p.unusable):
		fork = clusterstate.Fork{Cause: clusterstate.ForkOrigin, Point: origin.ID()}
	case w.unread != nil:
		fork.Point = w.m.Cluster.History.Point
	case (p.command.LostUntil != 0 || set.Sealed != nil || set.Point != "") && w.hasShard(set):
		fork.Point = w.point.ID()
	}
	switch {
	case fork.Point.Number == 0:
	case w.m.Format() >= clusterstate.HistoryFormat:
		fork.Shards = []clusterstate.BucketShard{{Bucket: set.Bucket, Shard: set.Shard}}
		if p.unusable != nil || w.unread != nil { // the plan names this loss, and no other
			fork.State = clusterstate.ForkSalvaging
		}
		p.fork, p.Why = &fork, p.Why+"; what can be read of it in the archive is taken back"
	case w.point != nil:
		p.Why += fmt.Sprintf("; afterwards, take back what the archive has: quorate import --point=%v --from=%s --to=%s %s",
			w.point.ID(), quorate.FormatTime(p.Start), quorate.FormatTime(p.End), w.url)
	}
}

// hasShard reports whether the newest point may have samples of a set's shard.
func (w *wreck) hasShard(set *metasvc.ReplicaSet) bool {
	if w.point == nil {
		return false
	}
	b := w.point.State.Buckets[set.Bucket]
	if b == nil || set.Shard >= len(b.SetIDs) {
		return false
	}
	base := w.point.State.Sets[b.SetIDs[set.Shard]]
	return base.Sealed != nil || w.point.Tail(base.ID) != nil
}

// forksOf returns what a recovery takes back: the shards of its plan, and after the loss of nodes
// all that restored metadata have missed.
func forksOf(plan *Recovery, m *metasvc.Map, lost []quorate.NodeID) (forks []clusterstate.Fork) {
	for _, p := range plan.Sets {
		if p.fork == nil {
			continue
		}
		if at := slices.IndexFunc(forks, func(f clusterstate.Fork) bool { return f.Point == p.fork.Point && f.State == p.fork.State }); at >= 0 {
			forks[at].Shards = append(forks[at].Shards, p.fork.Shards...)
		} else {
			forks = append(forks, *p.fork)
		}
	}
	for _, fork := range m.Cluster.History.Forks {
		if len(lost) > 0 && fork.Cause == clusterstate.ForkRestoredMeta {
			forks = append(forks, fork)
		}
	}
	return forks
}
