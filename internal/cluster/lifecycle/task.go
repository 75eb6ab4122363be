package lifecycle

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/quorate/quorate/metasvc"
)

// work is a kind of task.
type work string

const (
	workNone         work = ""
	workOpen         work = "open"
	workReopen       work = "reopen"
	workOpenGivenUp  work = "open given up"
	workSeal         work = "seal"
	workSwap         work = "swap"
	workClear        work = "clear"
	workOpenSealed   work = "open sealed"
	workRebuild      work = "rebuild"
	workUnify        work = "unify"
	workDrop         work = "drop"
	workJoin         work = "join"
	workFetch        work = "fetch"
	workJoined       work = "report joined"
	workJoinCold     work = "join cold"
	workLeave        work = "leave"
	workMembers      work = "change members"
	workBounds       work = "change bounds"
	workHandOver     work = "hand over"
	workMend         work = "mend"
	workCheckArchive work = "check archive"
	workGiveWay      work = "give way"
	workRefound      work = "refound"
	workCool         work = "cool"
	workWarm         work = "warm"
	workDownload     work = "download"
)

// task is one task for one replica.
type task struct {
	what work
	lane *lane
	set  *metasvc.ReplicaSet
	r    *replica
	run  func(context.Context, *metasvc.ReplicaSet, *replica) error
}

// newTask returns the task of a kind, with its code and its lane.
func (m *Manager) newTask(what work, set *metasvc.ReplicaSet, r *replica) task {
	t := task{what: what, set: set, r: r}
	switch what {
	case workNone:
	case workOpen:
		t.run, t.lane = m.opener.open, m.openers
	case workReopen:
		t.run, t.lane = m.opener.handleFailure, m.openers
	case workOpenGivenUp:
		t.run, t.lane = m.opener.openGivenUp, m.openers
	case workSeal:
		t.run, t.lane = m.sealUnlessStarting, m.workers
	case workSwap:
		t.run, t.lane = m.switcher.swap, m.workers
	case workClear:
		t.run, t.lane = m.remover.clear, m.openers
	case workOpenSealed:
		t.run, t.lane = m.switcher.openSealed, m.openers
	case workRebuild: // the same, but it may have to build the file
		t.run, t.lane = m.switcher.openSealed, m.workers
	case workUnify:
		t.run, t.lane = m.switcher.unify, m.fetchers
	case workDrop:
		t.run, t.lane = m.remover.drop, m.openers
	case workJoin:
		t.run, t.lane = m.opener.join, m.fetchers
	case workFetch:
		t.run, t.lane = m.downloader.fetchSealed, m.fetchers
	case workJoined:
		t.run, t.lane = m.switcher.reportJoined, m.openers
	case workJoinCold:
		t.run, t.lane = m.switcher.joinCold, m.fetchers
	case workLeave:
		t.run, t.lane = m.remover.leave, m.openers
	case workMembers:
		t.run, t.lane = m.leader.changeMembers, m.openers
	case workBounds:
		t.run, t.lane = m.leader.changeBounds, m.openers
	case workHandOver:
		t.run, t.lane = m.leader.handOver, m.openers
	case workMend:
		t.run, t.lane = m.repairer.mend, m.workers
	case workCheckArchive:
		t.run, t.lane = m.repairer.mendRemote, m.workers
	case workGiveWay:
		t.run, t.lane = m.refounder.giveWay, m.openers
	case workRefound:
		t.run, t.lane = m.refounder.refound, m.workers
	case workCool:
		t.run, t.lane = m.switcher.cool, m.fetchers
	case workWarm:
		t.run, t.lane = m.switcher.warm, m.fetchers
	case workDownload:
		t.run, t.lane = m.downloader.downloadBlocks, m.fetchers
	}
	return t
}

func byUrgency(a, b task) int {
	switch {
	case a.rank() != b.rank():
		return cmp.Compare(a.rank(), b.rank())
	case a.what == workSeal:
		return cmp.Compare(a.set.ID, b.set.ID)
	}
	return cmp.Compare(b.set.ID, a.set.ID)
}

// rank is lowest for the most urgent tasks. A backfill brings one seal after the other. Those that
// have begun must end first, or they would keep their memory and logs until the backfill is over.
func (t *task) rank() int {
	switch {
	case t.what == workSwap, t.what == workMend, t.what == workCheckArchive:
		return 1
	case t.what == workSeal:
		return 2
	case t.set.State == metasvc.ReplicaSetOpen || t.set.State == metasvc.ReplicaSetForming:
		return 0
	case t.what == workCool, t.what == workWarm && t.set.AtOrigin: // there may be years of them
		return 4
	}
	return 3
}

// harmless reports whether a task may run with a map that is a copy from an earlier
// run. Such a task only opens existing replicas. Nothing is created, sealed or given up
// before the node has heard from the metadata group, because the copy may be old, or
// from a history that was lost.
func (t *task) harmless() bool {
	switch t.what {
	case workOpen, workReopen:
		return !t.set.MayForm(t.r.id)
	case workOpenGivenUp, workOpenSealed, workRebuild:
		return true
	default:
		return false
	}
}

// sealUnlessStarting lets a seal wait until the node has started.
func (m *Manager) sealUnlessStarting(ctx context.Context, set *metasvc.ReplicaSet, r *replica) error {
	if m.isStarting() {
		return errNotYet
	}
	return m.sealer.seal(ctx, set, r)
}

// longestStart is for how long after a start seals may wait for the current bucket.
const longestStart = 30 * time.Second

// isStarting reports whether the open buckets are still being loaded after a start. A seal would take
// half of the cores from that, because no writes arrive yet that it could yield to.
func (m *Manager) isStarting() bool {
	if time.Since(m.started) > longestStart {
		return false
	}
	err := m.Ready(m.cfg.Now().UnixMilli())
	return errors.Is(err, errNotOpen) || errors.Is(err, errReplaying)
}
