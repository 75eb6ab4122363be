//go:build faults

package e2e

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"
)

const inSegments = "power loss in the log"

// segmentMoment is a step in the life of a segment, as inotify reports it.
type segmentMoment struct {
	what   string
	suffix string
	events []uint32 // of one file, in this order
}

// cutPowerInSegments cuts the power of some nodes at each step of rotation and deletion.
func (r *trial) cutPowerInSegments(count int) {
	nodes := shuffled(r.random, r.nodes)[:count]
	marker := filepath.Join(nodes[0].dir, shortLogFile)
	r.must(os.WriteFile(marker, nil, 0o600))
	r.kill(nodes[0])
	r.start(nodes[0])
	moments := []segmentMoment{
		{"writes a spare segment", "spare.tmp.tmp", []uint32{syscall.IN_MODIFY}},
		{"rotates to the spare", "spare.tmp", []uint32{syscall.IN_MOVED_FROM}},
		{"publishes the segment list", "segments", []uint32{syscall.IN_MOVED_TO}},
		{"deletes a segment", ".wal", []uint32{syscall.IN_DELETE}},
		{"frees a deleted segment", ".wal", []uint32{syscall.IN_DELETE, syscall.IN_MODIFY}},
	}
	for i, m := range moments {
		r.awaitWrites(r.nodes...)
		r.note("wait until %s %s", nodes[0].name(), m.what)
		r.atMoment(nodes[0], m, func() { r.cutPower(nodes...) })
		if i == len(moments)-1 {
			r.must(os.Remove(marker))
		}
		r.start(nodes...)
	}
}

// atMoment calls do as soon as a log of a node reaches a moment. The run fails if none does.
func (r *trial) atMoment(s *server, m segmentMoment, do func()) {
	fd, err := syscall.InotifyInit1(syscall.IN_NONBLOCK | syscall.IN_CLOEXEC)
	r.must(err)
	events := os.NewFile(uintptr(fd), "inotify")
	defer events.Close() // after do, because it takes milliseconds
	r.must(events.SetReadDeadline(time.Now().Add(patience)))
	logs, err := filepath.Glob(filepath.Join(r.dataDir(s), "raft", "*", "log"))
	r.must(err)
	for _, dir := range logs {
		if _, err := syscall.InotifyAddWatch(fd, dir, syscall.IN_MODIFY|syscall.IN_MOVE|syscall.IN_DELETE); !os.IsNotExist(err) {
			r.must(err)
		}
	}
	seen := map[string]int{} // by watch and name
	for buffer := make([]byte, 64<<10); ; {
		n, err := events.Read(buffer)
		r.must(err)
		for b := buffer[:n]; len(b) > 0; {
			mask, end := binary.NativeEndian.Uint32(b[4:]), syscall.SizeofInotifyEvent+binary.NativeEndian.Uint32(b[12:])
			file := string(b[:4]) + strings.TrimRight(string(b[syscall.SizeofInotifyEvent:end]), "\x00")
			if b = b[end:]; !strings.HasSuffix(file, m.suffix) || mask&m.events[seen[file]] == 0 {
				continue
			}
			if seen[file]++; seen[file] == len(m.events) {
				do()
				return
			}
		}
	}
}
