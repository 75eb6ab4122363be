package problems

import (
	"testing"

	"github.com/quorate/quorate/internal/testing/testcpu"
	"github.com/quorate/quorate/metasvc/clusterstate"
	"github.com/quorate/quorate/metasvc/metatest"
)

// BenchmarkHundredNodes measures one look at the cluster of benchmarks/README.md, as for ctl status.
func BenchmarkHundredNodes(b *testing.B) {
	leader, now := metatest.HundredNodes(b)
	p := pictureOf(clusterstate.MapOf(leader.Machine.Snapshot()), now)
	p.Leader = metatest.OneOfHundred(0).ID
	testcpu.Loop(b, func() {
		p.Leaderless = Leaderless(p)
		// The cluster has one metadata voter, and a few sets of each day have two replicas in one zone.
		if found, short := Find(p); len(found) != 2 || !has(found, "redundancy/metadata") || !has(found, "redundancy/zones") || short > 0 {
			b.Fatalf("%d sets lack a replica, and the problems are %+v", short, found)
		}
	})
}
