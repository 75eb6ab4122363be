package lifecycle

import (
	"context"

	"github.com/quorate/quorate/metasvc"
	"github.com/quorate/quorate/tsdbshard"
)

// baseSeriesBytes is the memory that the seal of an overlay needs for a series of its base.
const baseSeriesBytes = 300

// reserveSeal waits until the seal of a shard fits into Config.SealBytes, or runs alone. The
// caller releases the memory when the seal is done.
func (m *Manager) reserveSeal(ctx context.Context, set *metasvc.ReplicaSet, shard *tsdbshard.Shard) (release func(), err error) {
	if m.cfg.SealBytes == 0 {
		return func() {}, nil
	}
	bytes := shard.Footprint().SealBytes
	if base := m.cfg.Client.Map().Set(set.Base); base != nil && base.Sealed != nil {
		bytes += baseSeriesBytes * int64(base.Sealed.File.Series)
	}
	bytes = min(bytes, m.cfg.SealBytes)
	if err := m.sealMemory.Acquire(ctx, bytes); err != nil {
		return nil, err
	}
	return func() { m.sealMemory.Release(bytes) }, nil
}
