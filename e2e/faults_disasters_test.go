//go:build faults

package e2e

import (
	"slices"
	"time"
)

// disasters lists the faults that take acknowledged samples from a majority of the disks.
func disasters() []fault {
	const restored, older, lost, missed = "cluster restored", "disks older than the archive", "majority lost", "survivor missed a seal"
	return []fault{
		{restored, "in any order", (*trial).restoreInAnyOrder},
		{restored, "the newest node comes late", (*trial).restoreTheNewestLast},
		{restored, "two nodes, while the third is paused", (*trial).restoreBehindAPause},
		{older, "by a sealed day", func(r *trial) { r.restoreBeforeASeal(r.warmDay()) }},
		{older, "by a cold day", func(r *trial) { r.restoreBeforeASeal(r.coldDay()) }},
		{lost, "the survivor is up to date", func(r *trial) { r.lose(r.archivedUntil(), shuffled(r.random, r.nodes)[:2]...) }},
		{lost, "the survivor is behind", func(r *trial) { r.loseMajorityAhead(false) }},
		{lost, "the survivor is behind, and pieces rot", func(r *trial) { r.loseMajorityAhead(true) }},
		{missed, "of a day that it has open", func(r *trial) { r.loseMajorityAfterASeal(r.warmDay(), true) }},
		{missed, "and all writes before it", func(r *trial) { r.loseMajorityAfterASeal(r.warmDay(), false) }},
		{missed, "of a day that is cold now", func(r *trial) { r.loseMajorityAfterASeal(r.coldDay(), true) }},
	}
}

func latest(times ...time.Time) time.Time { return slices.MaxFunc(times, time.Time.Compare) }

// restore is putBack for a majority. What was promised since the oldest snapshot, which is the
// first, may be missing until the cluster is healed. Then it must have what was archived.
func (r *trial) restore(archived time.Time, snapshots ...snapshot) {
	oldest, now := snapshots[0].at, time.Now()
	r.checker.announce(lossOfAll(period{oldest, now}))
	r.harm.excused = append(r.harm.excused, lossOfAll(period{latest(oldest, archived), now}))
	r.putBack(snapshots...)
}

// allowWrites gives nodes the time to take writes, which they may or may not.
func (r *trial) allowWrites(within time.Duration, by ...*server) {
	since := time.Now()
	if r.poll(within, func() error { return r.acked(since, by...) }) == nil {
		r.note("%s take writes", names(by))
		r.hold(time.Second, 2*time.Second)
	}
}

// restoreInAnyOrder puts all disks back from snapshots of different age.
func (r *trial) restoreInAnyOrder() {
	var taken []snapshot
	for _, s := range shuffled(r.random, r.nodes) {
		taken = append(taken, r.snapshot(s)...)
		r.hold(0, overtaken)
	}
	archived := r.archivedUntil()
	r.kill(r.nodes...)
	r.restore(archived, taken...)
	a, b, c := r.pick()
	r.start(a)
	r.hold(0, time.Second)
	r.start(b)
	r.allowWrites(6*time.Second, a, b)
	r.start(c)
}

// restoreTheNewestLast lets two older nodes write a history that contradicts what the newest
// has flushed.
func (r *trial) restoreTheNewestLast() {
	a, b, c := r.pick()
	taken := r.snapshot(a, b)
	r.hold(time.Second, overtaken)
	r.flush(c)
	taken = append(taken, r.snapshot(c)...)
	archived := r.archivedUntil()
	r.kill(r.nodes...)
	r.restore(archived, taken...)
	r.start(a, b)
	r.allowWrites(6*time.Second, a, b)
	r.start(c)
}

// restoreBehindAPause lets two nodes forget series, and give their refs to others. The third
// has not noticed, and goes on writing by the refs that it has cached.
func (r *trial) restoreBehindAPause() {
	a, b, c := r.pick()
	taken := r.snapshot(a, b)
	r.hold(2*time.Second, overtaken)
	archived := r.archivedUntil()
	r.pause(c)
	r.kill(a, b)
	r.restore(archived, taken...)
	r.start(a, b)
	r.allowWrites(30*time.Second, a, b) // their starts wait for the paused node
	r.resume(c)
}

// restoreBeforeASeal puts all disks back to one moment, so that only the archive knows better.
func (r *trial) restoreBeforeASeal(d pastDay) {
	a, _, _ := r.pick()
	taken := r.snapshot(r.nodes...)
	r.writeAndSeal(a, d)
	archived := r.awaitArchived(a)
	r.kill(r.nodes...)
	r.restore(archived, taken...)
	r.start(r.nodes...)
}

// lose ends nodes for ever, with their disks. A recovery may give up what was promised after
// a time, and nothing else.
func (r *trial) lose(safe time.Time, nodes ...*server) {
	r.kill(nodes...)
	r.empty(nodes...)
	now := time.Now()
	r.checker.announce(lossOfAll(period{r.wholeAt, now}))
	r.harm.lost, r.harm.exposed = nodes, period{latest(r.wholeAt, safe), now}
}

// loseMajorityAhead loses two nodes that have archived writes which the third lacks.
func (r *trial) loseMajorityAhead(rotten bool) {
	a, b, c := r.pick()
	since := time.Now()
	r.isolate(c)
	r.awaitWrites(a, b)
	if archived := r.awaitArchived(a); rotten {
		r.lose(r.wholeAt, a, b)
		r.spoil(rot, r.objects(pieceObjects, since))
	} else {
		r.lose(archived, a, b)
	}
	r.reconnect()
}

// loseMajorityAfterASeal loses two nodes that have sealed a day while the third was down.
func (r *trial) loseMajorityAfterASeal(d pastDay, open bool) {
	a, b, c := r.pick()
	if open {
		r.writeDay(c, d)
	}
	r.kill(c)
	r.writeAndSeal(a, d)
	r.lose(r.awaitArchived(a), a, b)
	r.start(c)
}
