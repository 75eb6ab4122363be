package clusterstate_test

import (
	"runtime"
	"testing"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/testing/testcpu"
	"github.com/quorate/quorate/metasvc/clusterstate"
	"github.com/quorate/quorate/metasvc/metatest"
)

// BenchmarkHundredNodes measures what the metadata of benchmarks/README.md cost each node.
func BenchmarkHundredNodes(b *testing.B) {
	leader, _ := metatest.HundredNodes(b)
	s := leader.Machine.Snapshot()
	payload := metatest.Persist(b, leader.Machine)
	b.Run("snapshot", func(b *testing.B) {
		testcpu.Loop(b, func() { metatest.Persist(b, leader.Machine) })
		b.ReportMetric(float64(len(payload))/1e6, "MB")
		b.ReportMetric(float64(len(payload))/float64(len(s.Sets)), "B/set")
	})
	b.Run("map file", func(b *testing.B) {
		testcpu.Loop(b, func() { clusterstate.EncodeMapFile(leader.Machine.Snapshot()) })
	})
	load := func() *clusterstate.Map {
		loaded, err := clusterstate.DecodeState(payload, s.Index)
		if err != nil {
			b.Fatal(err)
		}
		return clusterstate.MapOf(loaded)
	}
	b.Run("load", func(b *testing.B) {
		testcpu.Loop(b, func() { load() })
		before := liveBytes()
		m := load()
		b.ReportMetric(float64(liveBytes()-before)/1e6, "MB-live")
		runtime.KeepAlive(m)
	})
	whole := clusterstate.Batch{To: s.Index, Format: s.Format(), Changes: s.ChangesSince(0), Whole: true}
	b.Run("batch for a new node", func(b *testing.B) {
		var encoded []byte
		testcpu.Loop(b, func() { encoded = clusterstate.AppendBatch(nil, whole) })
		b.ReportMetric(float64(len(encoded))/1e6, "MB")
	})
	mirror := clusterstate.NewMirror()
	mirror.Apply(whole)
	m := mirror.Build()
	b.Run("change of a set", func(b *testing.B) {
		testcpu.Loop(b, func() {
			set := *s.Sets[quorate.ReplicaSetID(s.Last.Set)]
			mirror.Apply(clusterstate.Batch{To: s.Index, Changes: []clusterstate.Change{{Kind: clusterstate.KindReplicaSet, ID: uint64(set.ID), Record: &set}}})
			mirror.Build()
		})
	})
	b.Run("sets of a node", func(b *testing.B) {
		node, replicas := metatest.OneOfHundred(7).ID, 0
		testcpu.Loop(b, func() {
			for range m.SetsOn(node) {
				replicas++
			}
		})
		b.ReportMetric(float64(replicas/b.N), "replicas")
	})
}

func liveBytes() int64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}
