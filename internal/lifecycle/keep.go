package lifecycle

import (
	"context"
	"errors"

	"github.com/quorate/quorate/internal/durable"
	"github.com/quorate/quorate/internal/salvage"
	"github.com/quorate/quorate/metasvc"
)

// entryFor returns the directory for the files that a replica gives up. That is a new entry of
// the trash, unless they may have samples that no other replica has (PROTOCOL 37).
func (m *Manager) entryFor(ctx context.Context, set *metasvc.ReplicaSet, r *replica) (string, error) {
	unique, err := m.mayBeUnique(ctx, set, r)
	if err != nil {
		return "", err
	}
	if !unique {
		return m.trash.newEntry(r.set, r.id)
	}
	entry := keptDir(m.cfg.DataDir, r.set, r.id)
	m.logger.Warn("the files of a replica are kept for salvage, since no other may have their samples", "set", r.set, "replica", r.id, "dir", entry)
	return entry, durable.MkdirAll(entry)
}

// mayBeUnique reports whether a replica has samples and has diverged, was sealed without the map's
// knowledge, or was given up by a refounding that lost samples.
func (m *Manager) mayBeUnique(ctx context.Context, set *metasvc.ReplicaSet, r *replica) (bool, error) {
	// After a crash during the move, the rest must follow.
	if chosen, err := exists(keptDir(m.cfg.DataDir, r.set, r.id)); chosen || err != nil {
		return chosen, err
	}
	diverged, err := m.cfg.Host.Diverged(r.set, r.id)
	if err != nil {
		return false, err
	}
	m.mu.Lock()
	diverged = diverged || errors.Is(r.damage, errOutvoted) // and not quarantined yet
	m.mu.Unlock()
	files := salvage.At(m.cfg.DataDir, r.set, r.id)
	refounded := r.id < set.Founder && set.LostUntil != 0
	return (diverged || refounded || files.IsSealedSince(set)) && !files.IsEmpty(ctx), nil
}
