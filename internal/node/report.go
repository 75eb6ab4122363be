package node

import (
	"context"
	"os"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/internal/ops/problems"
	"github.com/quorate/quorate/metasvc"
)

// startTakes is how long after its start a node may say that it still starts.
const startTakes = 2 * time.Minute

// report returns what the node says about itself, for the list of problems.
func (n *Node) report(ctx context.Context) problems.Report {
	starting := ""
	if err := n.status.ready(); err != nil && !n.status.stopping.Load() && time.Since(n.status.began) < startTakes { // later, other problems say what is wrong
		starting = err.Error()
	}
	r := problems.Report{
		Starting: starting, Damaged: n.replicas.Damaged(), Disagreeing: n.replicas.Disagreeing(), Unserved: n.unserved(ctx), Held: n.member.host.Held(),
		Forwarders: n.forwarders.Failures(), Refused: n.reloader.metrics.notInEffect(),
		DiskFull: n.vitals.DiskFull(), Memory: memoryUsed(), OpenFiles: filesUsed(), Series: n.series.Report(), Rules: n.rules.failingRules(),
		Archive: n.archive.report(), DiskHangs: len(n.member.host.Stalled()) > 0,
	}
	r.Pairs = n.pairWarnings()
	r.RuleFiles = problems.RuleFiles(n.rules.files.Status())
	r.Notifications = n.rules.notifications()
	r.DataDir, r.MapVersion = n.absoluteDir(), n.meta.Client.Map().Version
	r.Settings = n.meta.Declared.Report()
	r.Dropped = make(map[metasvc.ForwarderID]problems.Drops)
	for id, drops := range n.forwarders.Drops() {
		r.Dropped[id] = problems.Drops(drops)
	}
	r.Capacity = n.capacityReport()
	certificates{n.settings}.report(&r)
	n.reportTokens(&r)
	return r
}

// capacityReport returns how near the node's replicas are to their fixed limits.
func (n *Node) capacityReport() problems.Capacity {
	var c problems.Capacity
	for _, r := range n.open.Open() {
		c.Note(r.Set(), problems.FixedLimit(r.NearestLimit()))
	}
	if controller := n.meta.Controller(); controller != nil {
		c.Metadata.Used, c.Metadata.Limit = controller.StateBytes()
	}
	return c
}

// memoryUsed returns which part of Go's memory limit the last garbage collection has left in use.
func memoryUsed() float64 {
	sample := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(sample)
	return float64(sample[0].Value.Uint64()) / float64(debug.SetMemoryLimit(-1))
}

// filesUsed returns which part of the files that the process may open is open, or 0 where the
// system does not say.
func filesUsed() float64 {
	var limit unix.Rlimit
	const dir = "/proc/self/fd"
	info, err := os.Stat(dir)
	if err != nil || unix.Getrlimit(unix.RLIMIT_NOFILE, &limit) != nil || limit.Cur == 0 {
		return 0
	}
	open := info.Size() // their number, since Linux 6.2; a list of thousands takes milliseconds
	if open == 0 {
		list, _ := os.ReadDir(dir) // empty if the system does not say
		open = int64(len(list))
	}
	return float64(open) / float64(limit.Cur)
}
