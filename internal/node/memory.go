package node

import (
	"math"
	"sync/atomic"

	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/tenant/serieslimit"
)

// sharedMemory is the memory that writes and queries lend each other on a node with little
// of it. Both have budgets that fit into it together.
type sharedMemory struct {
	// writes and queries return what each uses. They are nil until both are built.
	writes, queries atomic.Pointer[func() int64]
}

func (m *sharedMemory) between(writes, queries func() int64) {
	m.writes.Store(&writes)
	m.queries.Store(&queries)
}

// unused returns what one of them leaves unused of its budget. It is negative if it has
// borrowed from the other.
func unused(used *atomic.Pointer[func() int64], budget config.Bytes) int64 {
	if f := used.Load(); f != nil {
		return int64(budget) - (*f)()
	}
	return 0
}

// spareForWrites returns a function for what writes may use beyond their budget, or nil if the
// memory is ample. They always have the whole budget, also while queries use a part of it: a
// single query may reserve more than all of the memory.
func (n *Node) spareForWrites(s *config.Config) func() int64 {
	most, _ := s.Borrowable()
	if most == 0 {
		return nil
	}
	queries := s.Query.MaxMemoryBytes
	return func() int64 { return min(max(unused(&n.shared.queries, queries), 0), int64(most)) }
}

// spareForQueries is the same for queries. They may borrow only half of what writes leave
// unused, so that writes find room at once.
func (n *Node) spareForQueries(s *config.Config) func() int64 {
	_, most := s.Borrowable()
	if most == 0 {
		return nil
	}
	writes := s.Write.MaxInFlightBytes
	return func() int64 {
		spare := unused(&n.shared.writes, writes)
		if spare > 0 {
			spare /= 2
		}
		return min(spare, int64(most))
	}
}

// spareForMemcaches returns a function for what the memcaches may use beyond their budget, or
// nil if their limits were chosen. It is half of the share that the series leave free.
func (n *Node) spareForMemcaches(s *config.Config) func() int64 {
	if !s.MemcachesMayGrow() {
		return nil
	}
	return func() int64 {
		if n.series.memory.limit == 0 {
			return math.MaxInt64
		}
		return max(serieslimit.SeriesShare(n.series.memory.limit)-n.series.memory.gate.Need(), 0) / 2
	}
}

// listPart is the part of the process's memory that a list of series may take.
const listPart = 32

// largeSorts returns how many selections of many series are sorted at a time: one for each GiB,
// or 0 without a limit.
func (n *Node) largeSorts() int {
	return int((n.memoryLimit() + int64(config.GiB) - 1) / int64(config.GiB))
}

// besideQueries returns a function for the memory that no query can have. Writes rarely use
// all of their budget, so half of it counts. The series count one and a half times: sorts, seals,
// lists and the rows that views keep all grow with them, and reserve nothing.
func (n *Node) besideQueries(s *config.Config) func() int64 {
	budgets, forMemcaches := int64(s.Storage.PageCacheBytes+s.Query.ResultCacheBytes+s.Write.MaxInFlightBytes/2), int64(s.Flush.MaxTotalMemcacheBytes)
	return func() int64 {
		memcaches := int64(0)
		for _, r := range n.open.Open() {
			memcaches += r.Shard().MemcacheBytes()
		}
		return budgets + max(memcaches, forMemcaches) + (n.series.memory.Usage().Held()+n.replicas.LingeringBytes())*3/2
	}
}
