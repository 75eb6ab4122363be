package lifecycle

import (
	"context"

	"github.com/quorate/quorate/tsdbshard"
)

// reserveSeal waits until the seal of a shard fits into Config.SealBytes, or runs alone. The
// caller releases the memory when the seal is done.
func (m *Manager) reserveSeal(ctx context.Context, shard *tsdbshard.Shard) (release func(), err error) {
	if m.cfg.SealBytes == 0 {
		return func() {}, nil
	}
	bytes := min(shard.Footprint().SealBytes, m.cfg.SealBytes)
	if err := m.sealMemory.Acquire(ctx, bytes); err != nil {
		return nil, err
	}
	return func() { m.sealMemory.Release(bytes) }, nil
}
