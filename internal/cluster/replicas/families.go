package replicas

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/cluster/retry"
	"github.com/quorate/quorate/internal/wire"
)

// writeMetadata proposes those metadata of a batch that are within the limits of their tenant.
func (r *Replica) writeMetadata(ctx context.Context, term uint64, encoded []byte) (*wire.BatchResult, error) {
	var b wire.Batch
	if b.Decode(encoded) != nil {
		return r.proposeWrite(ctx, term, encoded) // Apply judges the batch
	}
	if err := r.series.AdmitMetadata(ctx, r.set, term, &r.metadata, r.shard, &b); err != nil {
		return nil, retry.Mark(fmt.Errorf("set %v: %w", r.set, err))
	}
	return r.proposeWrite(ctx, term, b.Append(nil))
}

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
