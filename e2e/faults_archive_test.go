//go:build faults

package e2e

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// archiveFaults lists what happens to the archive. All other faults happen beside it.
func archiveFaults() []fault {
	const kind = "archive away"
	return []fault{
		{kind, "unmounted", func(r *trial) { r.withoutArchive(r.unmountArchive, r.mountArchive) }},
		{kind, "it hangs", func(r *trial) {
			r.withoutArchive(func() { mustRun(r.t, "", "fsfreeze", "-f", r.archive.dir) }, func() { mustRun(r.t, "", "fsfreeze", "-u", r.archive.dir) })
		}},
		{kind, "it is full", func(r *trial) {
			var free func()
			r.withoutArchive(func() { free = r.archive.fill(r.t, 0) }, func() { free() })
		}},
		{kind, "it loses power", func(r *trial) {
			r.withoutArchive(func() { r.archive.fail(r.t) }, func() {
				r.await("the archive's files to be closed", func() error { return r.archive.tryRemount(r.t) })
			})
		}},
		{"restore beside", "of a backup", func(r *trial) {
			promised := time.Now()
			r.drill(promised, "--restore.backup="+r.backUp())
		}},
		{"clone", "its samples are taken back", func(r *trial) { r.cloneBeside(false) }},
		{"clone", "its samples are given up", func(r *trial) { r.cloneBeside(true) }},
		{"clone", "while the cluster is down", (*trial).cloneInstead},
	}
}

func (r *trial) archiveDir() string { return filepath.Join(r.archive.dir, "archive") }

func (r *trial) archiveURL() string { return "file://" + r.archiveDir() }

func (r *trial) unmountArchive() { r.must(os.Rename(r.archiveDir(), r.archiveDir()+".away")) }

func (r *trial) mountArchive() { r.must(os.Rename(r.archiveDir()+".away", r.archiveDir())) }

// archivedAfter returns what a node gives as "complete until", and an error unless that is after a time.
func (r *trial) archivedAfter(s *server, after time.Time) (time.Time, error) {
	var status archiveStatus
	err := s.adminData(r.t, "archive", &status)
	until := status.Rounds.Through
	if err == nil && (!until.After(after) || until.After(time.Now())) { // a clock may have been ahead
		err = fmt.Errorf("the archive is complete until %v", until)
	}
	return until, err
}

// archivedUntil returns a time before which the archive has all that was promised. It does not wait.
func (r *trial) archivedUntil() time.Time {
	if until, err := r.archivedAfter(r.nodes[0], r.wholeAt); err == nil {
		return until
	}
	return r.wholeAt
}

// awaitArchived waits until a node says that the archive has all that is promised now.
func (r *trial) awaitArchived(s *server) (until time.Time) {
	now := time.Now()
	r.await("a complete point", func() (err error) {
		until, err = r.archivedAfter(s, now)
		return err
	})
	r.note("the archive is complete until %s", clockTime(until))
	return until
}

// withoutArchive expects all nodes to go on while the archive is away, and then to catch up.
func (r *trial) withoutArchive(away, back func()) {
	func() {
		away()
		defer back()
		r.hold(2*time.Second, 12*time.Second)
		r.awaitWrites(r.nodes...)
	}()
	r.backUp()
}

// backUp makes a backup, checks the archive, and returns the backup's name.
func (r *trial) backUp() (name string) {
	r.await("a backup", every(time.Second, func() error {
		name = fmt.Sprint("at-", time.Now().UnixMilli())
		return r.ctl(r.nodes[0], "backups", "create", name)
	}))
	ended := runTool(r.t, "", r.nodes[0].binary, "archive", "verify", "--backup="+name, r.archiveURL())
	r.expect(ended.code == 0, "the archive is damaged: %s%s", ended.stdout, ended.stderr)
	return name
}

// withClone runs copies of all nodes that reach the archive, but not the cluster.
func (r *trial) withClone(snapshots []snapshot, do func(clone *server)) {
	for _, s := range r.nodes {
		for i := range snapshots {
			r.hosts.cut(r.t, r.host(s), copyHost+i)
			r.hosts.cut(r.t, copyHost+i, r.host(s))
		}
	}
	clones := r.copiesOf(snapshots)
	r.note("the clone:")
	r.start(clones...)
	do(clones[0])
	r.note("the clone:")
	r.kill(clones...)
	for _, s := range clones {
		r.must(os.RemoveAll(filepath.Join(s.dir, "data")))
	}
	r.reconnect()
}

// writeToClone has a clone archive samples that the cluster must have once it is healed.
func (r *trial) writeToClone(clone *server) {
	since := time.Now()
	r.writeDay(clone, r.warmDay())
	r.checker.announce(loss{period: period{since, time.Now()}, end: r.midnight(pastDays).UnixMilli()})
	r.awaitArchived(clone)
}

// cloneBeside has two clusters write to one folder. Both must report that without a check.
func (r *trial) cloneBeside(unwanted bool) {
	r.harm.unwanted = unwanted
	r.withClone(r.snapshot(r.nodes...), func(clone *server) {
		if unwanted { // the checker takes this sample for invented, wherever it turns up
			body := write1(r.t, sample1(time.Now(), "__name__", "sent_to_a_clone"))
			r.await("the clone to take a write", func() error {
				if status, text := clone.within(r.t, 10*time.Second, http.MethodPost, "/api/v1/write", body); status/100 != 2 {
					return fmt.Errorf("%d %s", status, text)
				}
				return nil
			})
			r.awaitArchived(clone)
		} else {
			r.writeToClone(clone)
		}
		for _, s := range []*server{r.nodes[0], clone} {
			r.insist("two clusters write to the archive", every(statusEvery, func() error {
				list, err := r.status(s)
				if err == nil && !slices.ContainsFunc(list, func(p statusProblem) bool { return strings.HasPrefix(p.ID, "archive/") }) {
					err = fmt.Errorf("the problems on %s are %v", s.address, list)
				}
				return err
			}))
		}
	})
}

// cloneInstead has an older clone write the newest points.
func (r *trial) cloneInstead() {
	taken := r.snapshot(r.nodes...)
	r.awaitWrites(r.nodes...)
	r.awaitArchived(r.nodes[0])
	r.kill(r.nodes...)
	r.withClone(taken, r.writeToClone)
	r.start(r.nodes...)
}
