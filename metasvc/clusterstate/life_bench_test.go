package clusterstate_test

import (
	"fmt"
	"testing"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/metasvc/clusterstate"
	"github.com/quorate/quorate/metasvc/metatest"
)

// BenchmarkMapOfAYear is what each change of a set costs every node: 2,920
// sets. The 1,000 deletions, each of one, are not made anew.
func BenchmarkMapOfAYear(b *testing.B) {
	leader := metatest.YearOfSets(b)
	for i := range 1000 {
		d := metatest.Deletion(1, fmt.Sprintf("metric_%d", i), metatest.Hours(0, 24))
		leader.Must(b, clusterstate.CreateDelete{Body: d.Append(nil), Sets: []quorate.ReplicaSetID{quorate.ReplicaSetID(i%500 + 1)}})
	}
	mirror := clusterstate.NewMirror()
	s := leader.Machine.Snapshot()
	mirror.Apply(clusterstate.Batch{To: s.Index, Changes: s.ChangesSince(0)})
	change := clusterstate.Batch{To: s.Index, Changes: []clusterstate.Change{{Kind: clusterstate.KindReplicaSet, ID: 1, Record: s.Sets[1]}}}
	mirror.Build()
	b.Run("build", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			mirror.Apply(change)
			mirror.Build()
		}
	})
	m := mirror.Build()
	b.Run("deletions of a set", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			if len(m.DeletionsOf(400)) != 2 {
				b.Fatal("no deletions")
			}
		}
	})
}
