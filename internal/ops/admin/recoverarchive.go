package admin

import (
	"fmt"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/archive"
	"github.com/quorate/quorate/metasvc"
)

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

// useArchive lets a set without a source go on from the archive. Where that cannot be, or the source
// is damaged, it says how to take back what the archive has.
func (w *wreck) useArchive(p *RecoveredSet, set *metasvc.ReplicaSet) {
	switch tail := w.tail(set); {
	case p.Action == ActionEmpty && tail != nil:
		p.Action, p.Source, p.command.Point = ActionRefound, SourceArchive, w.point.Ref.String()
		if p.Why = "the archive has only a part of its writes"; tail.Time > 0 {
			p.Why = "the archive has its writes until " + quorate.FormatTime(tail.Time)
		}
	case p.Action == ActionEmpty && set.Point != "": // its node was lost while it read the archive
		p.Action, p.Source, p.Why = ActionRefound, SourceArchive, "it goes on from the same point as before"
		p.command.Point, p.command.LostUntil = set.Point, 0
	case p.command.LostUntil != 0 && w.hasShard(set):
		if p.Action == ActionEmpty {
			p.Why = "no replica is left, and the archive lacks its last file"
		}
		p.Why += fmt.Sprintf("; afterwards, take back what the archive has: quorate import --before=%s --from=%s --to=%s %s",
			quorate.FormatTime(w.point.Ref.End+1), quorate.FormatTime(p.Start), quorate.FormatTime(p.End), w.archive)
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
