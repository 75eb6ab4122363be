//go:build faults

package e2e

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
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
		{"cluster restored", "in any order", (*trial).restoreInAnyOrder},
		{"cluster restored", "the newest node comes late", (*trial).restoreTheNewestLast},
		{"cluster restored", "two nodes, while the third is paused", (*trial).restoreBehindAPause},
		{"disk emptied", "one node", (*trial).emptyOne},
		{"majority lost and recovered", "the last node is up to date", func(r *trial) { r.loseMajority(false) }},
		{"majority lost and recovered", "the last node is behind", func(r *trial) { r.loseMajority(true) }},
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

// restore is putBack for a majority. That implies the loss of what was promised since the
// oldest snapshot, which is the first.
func (r *trial) restore(snapshots ...snapshot) {
	r.checker.announce(loss{period{snapshots[0].at, time.Now()}, math.MinInt64, math.MaxInt64})
	r.putBack(snapshots...)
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
		r.join = r.nodes[0].peer + "," + r.nodes[1].peer + "," + r.nodes[2].peer
		for _, s := range r.nodes {
			s.setJoin(r.join)
		}
	})
}

// startCopies starts copies of some nodes on other hosts. Each must end, say that it is a
// copy, and acknowledge nothing.
func (r *trial) startCopies(count int, ownJoin bool, original string) {
	originals := shuffled(r.random, r.nodes)[:count]
	beside := newClusterOn(r.t, r.hosts, originals[0].binary, faultSettings, 4, 5, 6)
	var copies []*server
	for _, taken := range r.pauseAndCopy(originals...) {
		s := beside.nodes[r.host(taken.of)-1]
		r.must(os.Rename(taken.dir, filepath.Join(s.dir, "data")))
		r.keepLogs(s, "beside-"+s.name())
		if !ownJoin {
			s.setJoin(r.join)
		}
		copies = append(copies, s)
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
	r.kill(r.nodes...)
	r.restore(taken...)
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
	status, body := post(r.t, c.adminURL("flush"))
	r.expect(status/100 == 2, "%s does not flush: %d %s", c.name(), status, body)
	taken = append(taken, r.snapshot(c)...)
	r.kill(r.nodes...)
	r.restore(taken...)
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
	r.pause(c)
	r.kill(a, b)
	r.restore(taken...)
	r.start(a, b)
	r.allowWrites(30*time.Second, a, b) // their starts wait for the paused node
	r.resume(c)
}

// ctl runs a command of `quorate ctl` on the host of a node.
func (r *trial) ctl(s *server, args ...string) (stdout string, err error) {
	binary, all := s.command(append([]string{"ctl"}, args...)...)
	ended := runTool(r.t, s.dir, binary, all...)
	r.note("ctl %s on %s: exit code %d %s", strings.Join(args, " "), s.name(), ended.code, firstLine([]byte(ended.stderr)))
	if ended.code != 0 {
		return "", errors.New(ended.stderr)
	}
	return ended.stdout, nil
}

// emptyOne starts a node on an empty disk, under its old name. Nothing may be lost.
func (r *trial) emptyOne() {
	a, b, c := r.pick()
	r.kill(a)
	r.empty(a)
	r.awaitWrites(b, c)
	r.start(a)
}

// loseMajority empties two disks, and follows docs/recovery.md on the third node.
func (r *trial) loseMajority(behind bool) {
	a, b, c := r.pick()
	if behind {
		r.isolate(c)
		r.awaitWrites(a, b)
	}
	r.kill(a, b)
	r.empty(a, b)
	r.expectRunning(c)
	code, _ := c.terminate(r.t)
	r.expect(code == 0, "%s stops with exit code %d", c.name(), code)
	disaster := time.Now()
	r.reconnect()

	var identity struct {
		Cluster string `json:"cluster_id"`
	}
	content, err := os.ReadFile(filepath.Join(r.dataDir(c), "identity"))
	r.must(err)
	r.must(json.Unmarshal(content, &identity))
	_, err = r.ctl(c, "meta", "restore", "--data.dir="+r.dataDir(c), "--cluster="+identity.Cluster, "--yes")
	r.expect(err == nil, "the metadata are not restored: %v", err)
	r.start(c)
	var plan string
	r.await("the recovery", every(time.Second, func() (err error) {
		r.expectRunning(c)
		plan, err = r.ctl(c, "recover", "--lost="+names([]*server{a, b}), "--yes", "-o", "json")
		return err
	}))
	r.announce(plan, period{r.wholeAt, disaster})
	r.start(a, b)
}

// announce tells the checker what the plan of a recovery says may be lost. The checker is
// stricter than the plan: the last node must keep what it is known to have had. And since it
// does not know the shard of a series, all shards of a time must announce their loss.
func (r *trial) announce(plan string, promised period) {
	var parsed struct {
		Sets []struct {
			Start, End int64
			MayLose    bool `json:"may_lose_writes"`
		}
	}
	r.must(json.Unmarshal([]byte(plan), &parsed))
	shards := map[loss]int{}
	for _, set := range parsed.Sets {
		if l := (loss{promised, set.Start, set.End}); set.MayLose {
			if shards[l]++; shards[l] == faultShards {
				r.checker.announce(l)
			}
		}
	}
}
