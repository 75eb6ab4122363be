package node

import (
	"math"
	"runtime/debug"
	"sync/atomic"

	"github.com/quorate/quorate/internal/cluster/lifecycle"
	"github.com/quorate/quorate/internal/cluster/replicas"
	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/tenant/serieslimit/seriesnode"
)

// sharedMemory is the memory that writes and queries lend each other on a node with little
// of it. Both have budgets that fit into it together.
type sharedMemory struct {
	// writes and queries return what each uses. They are nil until both are built.
	writes, queries atomic.Pointer[func() int64]
	// These hold the memory that neither can have.
	open     *replicas.Registry
	replicas *lifecycle.Manager
	series   *seriesnode.Memory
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
func (m *sharedMemory) spareForWrites(s *config.Config) func() int64 {
	most, _ := s.Borrowable()
	if most == 0 {
		return nil
	}
	queries := s.Query.MaxMemoryBytes
	return func() int64 { return min(max(unused(&m.queries, queries), 0), int64(most)) }
}

// spareForQueries is the same for queries. They may borrow only half of what writes leave
// unused, so that writes find room at once.
func (m *sharedMemory) spareForQueries(s *config.Config) func() int64 {
	_, most := s.Borrowable()
	if most == 0 {
		return nil
	}
	writes := s.Write.MaxInFlightBytes
	return func() int64 {
		spare := unused(&m.writes, writes)
		if spare > 0 {
			spare /= 2
		}
		return min(spare, int64(most))
	}
}

// listPart is the part of the process's memory that a list of series may take.
const listPart = 32

// largeSorts returns how many selections of many series are sorted at a time: one for each GiB,
// or 0 without a limit.
func largeSorts(s *config.Config) int {
	return int((memoryLimit(s) + int64(config.GiB) - 1) / int64(config.GiB))
}

// besideQueries returns a function for the memory that no query can have. Writes rarely use
// all of their budget, so half of it counts. The series count one and a half times: sorts, seals,
// lists and the rows that views keep all grow with them, and reserve nothing.
func (m *sharedMemory) besideQueries(s *config.Config) func() int64 {
	budgets, forMemcaches := int64(s.Storage.PageCacheBytes+s.Query.ResultCacheBytes+s.Write.MaxInFlightBytes/2), int64(s.Flush.MaxTotalMemcacheBytes)
	return func() int64 {
		memcaches := int64(0)
		for _, r := range m.open.Open() {
			memcaches += r.Shard().MemcacheBytes()
		}
		return budgets + max(memcaches, forMemcaches) + (m.series.Usage().Held()+m.replicas.LingeringBytes())*3/2
	}
}

// memoryLimit returns the memory that the process may use, or 0 if it has no limit.
func memoryLimit(s *config.Config) int64 {
	if s.MemoryBytes > 0 {
		return int64(s.MemoryBytes)
	}
	if limit := debug.SetMemoryLimit(-1); limit < math.MaxInt64 { // a negative value only reads it
		return limit
	}
	return 0
}
