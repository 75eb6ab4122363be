//go:build faults

package e2e

import (
	"bytes"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"
	"testing"
	"time"
	"unsafe"
)

const wrongClock = "clock an hour off"

// allFaults lists the faults, with the forms of a kind next to each other.
func allFaults() []fault {
	return append([]fault{
		{"kill", "one node", func(r *trial) { r.outage(1, r.kill) }},
		{"kill", "two nodes", func(r *trial) { r.outage(2, r.kill) }},
		{"kill", "all nodes", func(r *trial) { r.outage(3, r.kill) }},
		{"kill", "again while it starts", (*trial).killTwice},
		{"pause", "one node", (*trial).pauseOne},
		{"power loss", "one node", func(r *trial) { r.outage(1, r.cutPower) }},
		{"power loss", "two nodes", func(r *trial) { r.outage(2, r.cutPower) }},
		{"power loss", "all nodes", func(r *trial) { r.outage(3, r.cutPower) }},
		{inSegments, "one node", func(r *trial) { r.cutPowerInSegments(1) }},
		{inSegments, "all nodes", func(r *trial) { r.cutPowerInSegments(3) }},
		{"EIO", "one node", (*trial).failDisk},
		{"full disk", "64 MiB are left", func(r *trial) { r.fillDisk(64 << 20) }},
		{"full disk", "nothing is left", func(r *trial) { r.fillDisk(0) }},
		{wrongClock, "ahead", func(r *trial) { r.skewClock(+1, false) }},
		{wrongClock, "behind", func(r *trial) { r.skewClock(-1, false) }},
		{wrongClock, "ahead, with a restart", func(r *trial) { r.skewClock(+1, true) }},
		{wrongClock, "behind, with a restart", func(r *trial) { r.skewClock(-1, true) }},
	}, slices.Concat(
		impairmentFaults(), herdFaults(), hostileFaults(), linkFaults(), operatorFaults(), disasters(),
		dayFaults(), deletionFaults(), archiveFaults(), objectFaults(), growthFaults(),
	)...)
}

func (r *trial) start(nodes ...*server) {
	r.note("start %s", names(nodes))
	for _, s := range nodes {
		s.start(r.t)
	}
}

// stop ends a node cleanly.
func (r *trial) stop(s *server) {
	r.note("stop %s", s.name())
	code, _ := s.terminate(r.t)
	r.expect(code == 0, "%s stops with exit code %d", s.name(), code)
}

// kill ends nodes at the same time.
func (r *trial) kill(nodes ...*server) {
	r.note("kill %s", names(nodes))
	r.expectRunning(nodes...)
	for _, s := range nodes {
		signal(r.t, s, syscall.SIGKILL)
	}
	for _, s := range nodes {
		s.kill(r.t)
	}
}

// pause returns when all threads of the nodes stand still.
func (r *trial) pause(nodes ...*server) {
	r.note("pause %s", names(nodes))
	r.expectRunning(nodes...)
	for _, s := range nodes {
		signal(r.t, s, syscall.SIGSTOP)
	}
	for _, s := range nodes {
		r.must(r.poll(time.Minute, s.standsStill))
	}
}

func (r *trial) resume(nodes ...*server) {
	r.note("resume %s", names(nodes))
	for _, s := range nodes {
		signal(r.t, s, syscall.SIGCONT)
	}
}

func (p *process) standsStill() error {
	threads, err := filepath.Glob(filepath.Join("/proc", strconv.Itoa(p.cmd.Process.Pid), "task", "*", "status"))
	for _, thread := range threads {
		if status, err := os.ReadFile(thread); err == nil && !bytes.Contains(status, []byte("State:\tT")) {
			return fmt.Errorf("%s of %s is not stopped", thread, p.name)
		}
	}
	return err
}

// lastWords is the last line of the log.
func (p *process) lastWords(t *testing.T) string {
	t.Helper()
	log := bytes.TrimSpace(p.log(t))
	return string(log[bytes.LastIndexByte(log, '\n')+1:])
}

// outage ends some nodes and starts them again. A majority goes on meanwhile.
func (r *trial) outage(count int, end func(...*server)) {
	nodes := shuffled(r.random, r.nodes)
	r.hold(0, time.Second)
	end(nodes[:count]...)
	if count == 1 {
		r.awaitWrites(nodes[1:]...)
	}
	for _, s := range nodes[:count] {
		r.hold(0, 500*time.Millisecond)
		r.start(s)
	}
}

func (r *trial) killTwice() {
	a, _, _ := r.pick()
	for range 2 {
		r.hold(0, 700*time.Millisecond)
		r.kill(a)
		r.start(a)
	}
}

func (r *trial) pauseOne() {
	a, b, c := r.pick()
	r.pause(a)
	r.hold(time.Second, 3*time.Second)
	r.awaitWrites(b, c)
	r.resume(a)
}

// cutPower ends nodes, and drops what they have not synced.
func (r *trial) cutPower(nodes ...*server) {
	r.kill(nodes...)
	r.dropUnsynced(nodes...)
}

func (r *trial) dropUnsynced(nodes ...*server) {
	for _, s := range nodes {
		r.disks[s].fail(r.t)
	}
	for _, s := range nodes {
		r.disks[s].remount(r.t)
	}
}

// failDisk has all I/O of a running node fail. The node may end. The disk comes back without
// what was not synced.
func (r *trial) failDisk() {
	a, b, c := r.pick()
	r.note("fail the disk of %s", a.name())
	r.disks[a].fail(r.t)
	r.hold(time.Second, 2*time.Second)
	r.awaitWrites(b, c)
	a.kill(r.t)
	r.disks[a].remount(r.t)
	r.start(a)
}

// fillDisk leaves a node so many free bytes for a while. With none, a write can fail before
// the node has measured its space, and the node may end.
func (r *trial) fillDisk(leave int64) {
	a, b, c := r.pick()
	r.note("fill the disk of %s", a.name())
	free := r.disks[a].fill(r.t, leave)
	if leave == 0 {
		r.harm.mayEnd = a
	}
	r.hold(2*time.Second, 3*time.Second)
	r.awaitWrites(b, c)
	r.note("free the disk of %s", a.name())
	free()
}

// skewClock has the clock of a node jump, and jump back. All nodes go on.
func (r *trial) skewClock(hours int8, restart bool) {
	a, _, _ := r.pick()
	r.setClock(a, hours)
	if restart {
		r.kill(a)
		r.start(a)
	}
	r.hold(2*time.Second, 3*time.Second)
	r.awaitWrites(r.nodes...)

	resp, err := http.Get(a.url("/-/healthy"))
	r.must(err)
	date, err := http.ParseTime(resp.Header.Get("Date"))
	r.must(errors.Join(err, resp.Body.Close()))
	if time.Until(date).Round(time.Hour) != time.Duration(hours)*time.Hour {
		r.t.Fatalf("the clock of %s was not set: it shows %v", a.name(), date)
	}
	r.setClock(a, 0)
}

func (r *trial) setClock(s *server, hours int8) {
	r.note("set the clock of %s to %+d h", s.name(), hours)
	f, err := os.OpenFile(filepath.Join(s.dir, hoursOffFile), os.O_WRONLY, 0) // not truncated: it is mapped
	r.must(err)
	_, err = f.Write([]byte{byte(hours)})
	r.must(errors.Join(err, f.Close()))
}

// fail shuts the file system down without writing its journal or its dirty pages. All I/O
// fails with EIO until it is mounted again.
func (v *volume) fail(t *testing.T) {
	t.Helper()
	const ext4Shutdown = 0x8004587d // EXT4_IOC_SHUTDOWN
	noLogFlush := uint32(2)         // EXT4_GOING_FLAGS_NOLOGFLUSH
	dir, err := os.Open(v.dir)
	if err != nil {
		t.Fatal(err)
	}
	defer dir.Close()
	if _, _, errno := syscall.Syscall(syscall.SYS_IOCTL, dir.Fd(), ext4Shutdown, uintptr(unsafe.Pointer(&noLogFlush))); errno != 0 {
		t.Fatalf("shut down %s: %v", v.dir, errno)
	}
}

func (v *volume) remount(t *testing.T) {
	t.Helper()
	if err := v.tryRemount(t); err != nil {
		t.Fatal(err)
	}
}

// tryRemount returns an error if a file is open.
func (v *volume) tryRemount(t *testing.T) error {
	t.Helper()
	if ended := runTool(t, "", "umount", v.dir); ended.code != 0 {
		return fmt.Errorf("umount: %s", ended.stderr)
	}
	mustRun(t, "", "mount", "-o", "loop", v.image, v.dir)
	return nil
}

// fill takes all but some bytes of the volume, until free is called.
func (v *volume) fill(t *testing.T, leave int64) (free func()) {
	t.Helper()
	f, err := os.Create(filepath.Join(v.dir, "filler"))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	var stat syscall.Statfs_t
	if err := syscall.Fstatfs(int(f.Fd()), &stat); err != nil {
		t.Fatal(err)
	}
	size := int64(stat.Bavail)*stat.Frsize - leave
	if leave == 0 {
		size *= 2 // it takes what there is
	}
	if err := syscall.Fallocate(int(f.Fd()), 0, 0, size); err != nil && !errors.Is(err, syscall.ENOSPC) {
		t.Fatal(err)
	}
	return func() {
		if err := os.Remove(f.Name()); err != nil {
			t.Fatal(err)
		}
	}
}

// The faults of disks are worth as much as the volume: it must fail as they say.
func TestFaultsOfAVolumeAreReal(t *testing.T) {
	v := newVolume(t)
	write := func(name string, flag int) error {
		f, err := os.OpenFile(filepath.Join(v.dir, name), os.O_WRONLY|os.O_CREATE|flag, 0o600)
		if err != nil {
			return err
		}
		_, err = f.Write(make([]byte, 1<<20))
		return errors.Join(err, f.Close())
	}
	free := v.fill(t, 0)
	if err := write("too much", os.O_SYNC); !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("a write to a full volume returns %v", err)
	}
	free()
	if err := errors.Join(write("synced", os.O_SYNC), write("cached", 0)); err != nil {
		t.Fatal(err)
	}
	v.fail(t)
	if err := write("late", 0); !errors.Is(err, syscall.EIO) {
		t.Errorf("a write to a failed volume returns %v", err)
	}
	v.remount(t)
	for name, kept := range map[string]bool{"synced": true, "cached": false} {
		if content, _ := os.ReadFile(filepath.Join(v.dir, name)); (len(content) == 1<<20) != kept {
			t.Errorf("the file %q has %d bytes after a power loss", name, len(content))
		}
	}
}
