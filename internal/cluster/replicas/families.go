package replicas

import (
	"slices"
	"time"

	"github.com/quorate/quorate/internal/wire"
)

// shortFor is how long after a rejection a set counts as being without memory.
const shortFor = time.Minute

// noteNoMemory records that new series were just rejected for lack of memory, or that the set is full.
func (r *Replica) noteNoMemory() {
	now := time.Now()
	r.noMemory.Store(&now)
}

// withoutNewFamilies removes the metadata of new metric families from a batch while the set is
// without memory. Otherwise, metric names without end would fill the memory although their
// series are rejected. Senders repeat metadata, so it arrives when there is memory again.
func (r *Replica) withoutNewFamilies(encoded []byte) []byte {
	at := r.noMemory.Load()
	if at == nil {
		return encoded
	}
	if time.Since(*at) > shortFor {
		r.noMemory.CompareAndSwap(at, nil)
		return encoded
	}
	var b wire.Batch
	if b.Decode(encoded) != nil {
		return encoded // Apply judges the batch
	}
	all := len(b.Metadata)
	b.Metadata = slices.DeleteFunc(b.Metadata, func(m wire.Metadata) bool { return !r.shard.Describes(b.Tenant, m.Family) })
	if len(b.Metadata) == all {
		return encoded
	}
	return b.Append(nil)
}
