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

// overtaken is how long a node runs on after a snapshot, so that the others can tell the
// snapshot from its disk. The promise is for 3 s.
const overtaken = 4 * time.Second

// What the original does while its copy starts.
const (
	originalUp     = "up"
	originalPaused = "paused" // since the snapshot, so that the copy lacks nothing
	originalDown   = "down"   // after it has overtaken the copy
)

// operatorFaults lists what operators do to a cluster.
func operatorFaults() []fault {
	faults := []fault{
		{"new address", "one node", func(r *trial) { r.move(1) }},
		{"new address", "all nodes", func(r *trial) { r.move(3) }},
		{"disk rolled back", "one node", (*trial).rollBackOne},
		{"disk rolled back", "the only other holder of some writes is down", (*trial).rollBackAHolder},
		{"disk emptied", "one node", (*trial).emptyOne},
	}
	for _, count := range []int{1, 3} {
		for _, join := range []string{"old", "own"} {
			for _, original := range []string{originalUp, originalPaused, originalDown} {
				faults = append(faults, fault{
					"copy started beside", fmt.Sprintf("%d of 3, %s join addresses, original %s", count, join, original),
					func(r *trial) { r.startCopies(count, join == "own", original) },
				})
			}
		}
	}
	return faults
}

// snapshot is a copy of a node's data directory, as of one moment.
type snapshot struct {
	of  *server
	dir string
	at  time.Time // not after that moment
}

// snapshot copies the data of nodes, all as of the same moment.
func (r *trial) snapshot(nodes ...*server) []snapshot {
	taken := r.pauseAndCopy(nodes...)
	r.resume(nodes...)
	return taken
}

func (r *trial) pauseAndCopy(nodes ...*server) (taken []snapshot) {
	at := time.Now()
	r.pause(nodes...)
	for _, s := range nodes {
		dir := filepath.Join(s.dir, "snapshot")
		r.must(os.RemoveAll(dir))
		mustRun(r.t, "", "cp", "-a", r.dataDir(s), dir)
		taken = append(taken, snapshot{s, dir, at})
	}
	return taken
}

// putBack replaces the data of nodes that do not run.
func (r *trial) putBack(snapshots ...snapshot) {
	for _, taken := range snapshots {
		r.note("put back the disk of %s as of %s", taken.of.name(), clockTime(taken.at))
		r.must(os.RemoveAll(r.dataDir(taken.of)))
		mustRun(r.t, "", "cp", "-a", taken.dir, r.dataDir(taken.of))
		mustRun(r.t, "", "sync", "--file-system", r.dataDir(taken.of))
	}
}

func (r *trial) empty(nodes ...*server) {
	r.note("empty the disk of %s", names(nodes))
	for _, s := range nodes {
		r.must(os.RemoveAll(r.dataDir(s)))
	}
}

func (s *server) setJoin(addresses string) {
	const flag = "--cluster.join="
	s.args[slices.IndexFunc(s.args, func(arg string) bool { return strings.HasPrefix(arg, flag) })] = flag + addresses
}

// move restarts nodes with another peer address.
func (r *trial) move(count int) {
	r.outage(count, func(nodes ...*server) {
		r.kill(nodes...)
		for _, s := range nodes {
			s.peer = fmt.Sprintf("%s:%d", r.hosts.address(r.host(s)), 10000+r.random.IntN(10000))
		}
		r.setNodes(r.nodes)
	})
}

// copiesOf makes nodes on other hosts from snapshots. They have each other's addresses to join.
func (r *trial) copiesOf(snapshots []snapshot) (copies []*server) {
	beside := r.newCluster(r.nodes[0].binary, copyHost, copyHost+1, copyHost+2)
	for _, taken := range snapshots {
		s := beside.nodes[r.host(taken.of)-1]
		s.args = append(s.args, "--archive.url="+r.archiveURL())
		r.must(os.Rename(taken.dir, filepath.Join(s.dir, "data")))
		r.setZone(s, r.zones[taken.of])
		r.keepLogs(s, "beside-"+s.name())
		copies = append(copies, s)
	}
	return copies
}

// startCopies starts copies of some nodes on other hosts. Each must end, say that it is a
// copy, and acknowledge nothing.
func (r *trial) startCopies(count int, ownJoin bool, original string) {
	originals := shuffled(r.random, r.nodes)[:count]
	copies := r.copiesOf(r.pauseAndCopy(originals...))
	if !ownJoin {
		for _, s := range copies {
			s.setJoin(r.join)
		}
	}
	if original != originalPaused {
		r.resume(originals...)
	}
	if original == originalDown {
		let(r.t, overtaken)
		r.kill(originals[0])
	}
	r.note("the copies:")
	r.start(copies...)
	body := write1(r.t, sample1(time.Now(), "__name__", "sent_to_a_copy"))
	ended := func() (err error) {
		for _, s := range copies {
			status, _ := s.within(r.t, 2*time.Second, http.MethodPost, "/api/v1/write", body)
			r.expect(status/100 != 2, "the copy of %s has acknowledged a write", s.name())
			if !s.hasExited() {
				err = fmt.Errorf("the copy of %s runs", s.name())
			}
		}
		return err
	}
	if original == originalPaused {
		_ = r.poll(6*time.Second, ended) // a copy may wait for a process that does not answer
		r.resume(originals...)
	}
	r.await("the copies to end", ended)
	for _, s := range copies {
		words := s.lastWords(r.t)
		r.expect(s.exitCode(r.t) != 0 && strings.Contains(words, "copy"), "the copy of %s has ended with %v: %s", s.name(), s.cmd.ProcessState, words)
		r.must(os.RemoveAll(filepath.Join(s.dir, "data")))
	}
	if original == originalDown {
		r.start(originals[0])
	}
}

// rollBackOne puts an older disk under one node. Nothing may be lost.
func (r *trial) rollBackOne() {
	a, _, _ := r.pick()
	taken := r.snapshot(a)
	let(r.t, overtaken)
	r.kill(a)
	r.putBack(taken...)
	r.start(a)
}

// rollBackAHolder has a and c acknowledge writes that b does not get. Then a forgets them, and
// c is down. The majority a and b must serve nothing until c is back.
func (r *trial) rollBackAHolder() {
	a, b, c := r.pick()
	taken := r.snapshot(a)
	let(r.t, overtaken)
	r.isolate(b)
	r.awaitWrites(a, c)
	r.kill(a, c)
	r.putBack(taken...)
	since := time.Now()
	r.reconnect()
	r.start(a)
	let(r.t, 6*time.Second)
	r.expect(!r.load.ackedSince(since), "%s and %s take writes without those that only %s has", a.name(), b.name(), c.name())
	r.start(c)
}

// emptyOne starts a node on an empty disk, under its old name. Nothing may be lost.
func (r *trial) emptyOne() {
	a, b, c := r.pick()
	r.kill(a)
	r.empty(a)
	r.awaitWrites(b, c)
	r.start(a)
}
