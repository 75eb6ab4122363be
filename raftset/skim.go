package raftset

import (
	"slices"
	"sync/atomic"

	"github.com/hashicorp/raft"
)

// skim saves a start one of its three reads of the log. NewRaft reads each entry after the manifest, in
// order, only to find the configurations. inspect has just found these, so the others need not be read.
type skim struct {
	next           atomic.Uint64
	last           uint64 // NewRaft reads this entry first, and needs its term
	configurations []generation
}

func newSkim(t *tail, manifest uint64) *skim {
	s := &skim{last: t.last, configurations: t.configurations}
	s.next.Store(manifest + 1)
	return s
}

// standsIn reports whether it has set an entry that NewRaft passes over. It does so once for each index.
// Nothing applies or sends an entry of that type.
func (s *skim) standsIn(index uint64, l *raft.Log) bool {
	if index >= s.last || !s.next.CompareAndSwap(index, index+1) {
		return false
	}
	if slices.ContainsFunc(s.configurations, func(g generation) bool { return g.index == index }) {
		return false
	}
	*l = raft.Log{Index: index, Type: logStandIn}
	return true
}
