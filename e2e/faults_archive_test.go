//go:build faults

package e2e

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"time"
)

// archiveFaults lists what happens to the archive. All other faults happen beside it.
func archiveFaults() []fault {
	const kind = "archive away"
	return []fault{
		{kind, "unmounted", func(r *trial) {
			r.withoutArchive(func() { r.must(os.Rename(r.archiveDir(), r.archiveDir()+".away")) }, func() { r.must(os.Rename(r.archiveDir()+".away", r.archiveDir())) })
		}},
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
		{"restore beside", "one node", (*trial).drill},
	}
}

func (r *trial) archiveDir() string { return filepath.Join(r.archive.dir, "archive") }

func (r *trial) archiveURL() string { return "file://" + r.archiveDir() }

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
		_, err := r.ctl(r.nodes[0], "backups", "create", name)
		return err
	}))
	ended := runTool(r.t, "", r.nodes[0].binary, "archive", "verify", "--backup="+name, r.archiveURL())
	r.expect(ended.code == 0, "the archive is damaged: %s%s", ended.stdout, ended.stderr)
	return name
}

// drill restores a backup on a spare host. That must have what the cluster has, from the start of the run.
func (r *trial) drill() {
	const inFlight = 5 * time.Second
	until, name := time.Now().Add(-inFlight), r.backUp()
	s := newClusterOn(r.t, r.hosts, r.nodes[0].binary, faultSettings, 4).nodes[0]
	s.args = append(s.args, "--archive.url="+r.archiveURL(), "--restore.from="+r.archiveURL(), "--restore.backup="+name)
	r.keepLogs(s, "restored")
	s.start(r.t)
	defer s.kill(r.t)
	r.await("the restored node to answer", func() error {
		r.expectRunning(s)
		if status, text := s.within(r.t, 10*time.Second, http.MethodGet, "/-/ready", nil); status != http.StatusOK {
			return fmt.Errorf("it is not ready: %s", text)
		}
		for _, tenant := range r.load.tenants() {
			if err := r.checker.read(r.t.Context(), s.url(""), tenant, 0, until.UnixMilli()); err != nil {
				return err
			}
		}
		return nil
	})
	found := r.checker.verdict() // before the cluster's own answers make a loss look stale
	r.expect(found.violations() == 0, "the restored node differs from the cluster")
}
