package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"time"

	"github.com/quorate/quorate/metasvc"
	"github.com/quorate/quorate/raftset"
	"github.com/quorate/quorate/tsdbshard"
)

// open opens a replica on its log. If its set is new, it forms the replica first. A
// replica that cannot be opened is marked as broken until it can.
func (m *Manager) open(ctx context.Context, set *metasvc.ReplicaSet, r *replica) error {
	start := time.Now()
	if set.MayForm(r.id) {
		if err := m.confirmNew(ctx, r, func(set *metasvc.ReplicaSet) bool { return set.MayForm(r.id) }); err != nil {
			return err
		}
	}
	group, shard, err := m.openGroup(ctx, set, r)
	if errors.Is(err, raftset.ErrNotFormed) && m.outdated(set) {
		return errors.Join(errNotYet, err)
	}
	if err != nil {
		if err = m.downloader.restoreClosed(ctx, r, err); ctx.Err() == nil {
			m.table.mu.Lock()
			r.retry.openFailed(err)
			m.table.mu.Unlock()
			// A missing file may come back, for example with a disk that is mounted
			// late. But no request waits for that.
			m.registry.markBroken(r, err, r.retry.permanent || errors.Is(err, fs.ErrNotExist))
		}
		return err
	}
	m.serveOpen(r, group, shard)
	status := group.Status()
	m.logger.Info("replica opened", "set", r.set, "replica", r.id, "range", set.Bounds.Range, "shard", set.Shard, "base", set.Base,
		"index", status.ManifestIndex, "log_bytes", status.LogBytes, "took", time.Since(start))
	return nil
}

// confirmNew returns nil if a current map says that a replica is still to be created. A
// node whose disk went back in time passes through old maps while it catches up. They
// would have it create a replica again that has voted since (PROTOCOL 2).
func (m *Manager) confirmNew(ctx context.Context, r *replica, isNew func(*metasvc.ReplicaSet) bool) error {
	if !m.cfg.Client.MapCurrent() {
		if err := m.cfg.Client.ConfirmMap(ctx); err != nil {
			return errors.Join(errNotYet, err)
		}
	}
	if set := m.cfg.Client.Map().Set(r.set); set == nil || !isNew(set) {
		return errNotYet
	}
	return nil
}

// outdated reports whether a set's record may have changed since it was read. A start
// begins with a map from an earlier run. A set that is open in that map may be sealed
// by now, and its log deleted.
func (m *Manager) outdated(set *metasvc.ReplicaSet) bool {
	current := m.cfg.Client.Map()
	return current.Loaded() || current.Set(set.ID) != set
}

// isPermanent reports whether a retry cannot fix an error, because the files are
// damaged, missing or another replica's. Full disks, a lack of file descriptors and
// metadata without a leader are temporary.
func isPermanent(err error) bool {
	for _, target := range []error{
		raftset.ErrQuarantined, raftset.ErrFormedOtherwise, raftset.ErrNotFormed, raftset.ErrDamaged,
		tsdbshard.ErrDamaged, tsdbshard.ErrFormat,
	} {
		if errors.Is(err, target) {
			return true
		}
	}
	return false
}

// openGroup opens the replica. It first forms and reports it (PROTOCOL 2) if its set is
// new, or has opened without this replica.
func (m *Manager) openGroup(ctx context.Context, set *metasvc.ReplicaSet, r *replica) (*raftset.Group, *tsdbshard.Shard, error) {
	if set.MayForm(r.id) {
		if err := m.form(ctx, set, r); err != nil {
			return nil, nil, err
		}
	}
	shard, err := tsdbshard.New(m.files.shardConfig(r))
	if err != nil {
		return nil, nil, err
	}
	group, err := m.cfg.Host.Open(ctx, r.set, r.id, shard)
	if err != nil {
		return nil, nil, errors.Join(err, shard.Close())
	}
	return group, shard, nil
}

// form writes the set's genesis to disk and reports it. The genesis is identical on all
// members, because all of it comes from the map's record.
func (m *Manager) form(ctx context.Context, set *metasvc.ReplicaSet, r *replica) error {
	if err := m.space.Admits(0); err != nil {
		return fmt.Errorf("form set %v: %w", r.set, err)
	}
	genesis := raftset.Genesis{Set: r.set, Replica: r.id, Payload: tsdbshard.GenesisPayload(set.Bounds)}
	for _, v := range set.Members {
		genesis.Voters = append(genesis.Voters, raftset.Member{Node: v.Node, Replica: v.Replica})
	}
	if err := m.cfg.Host.Form(ctx, genesis); err != nil {
		return fmt.Errorf("form set %v: %w", r.set, err)
	}
	if err := m.cfg.Client.ReportFormed(ctx, r.set, r.id); err != nil {
		return fmt.Errorf("report set %v as formed: %w", r.set, err)
	}
	return nil
}

// handleFailure closes a replica that stopped by itself, and reopens it once. What the
// replica reads then was rewritten and fsynced by raftset. If it fails again soon, the
// disk is the cause, and further attempts would only wear the disk.
func (m *Manager) handleFailure(ctx context.Context, set *metasvc.ReplicaSet, r *replica) error {
	group, reason := r.group, r.group.Status().Broken
	m.logger.Error("replica stopped", "set", r.set, "replica", r.id, "err", reason)
	m.metrics.failures.Inc()
	now := time.Now()
	m.table.mu.Lock()
	if !errors.Is(reason, raftset.ErrReopen) { // which says nothing against the disk
		r.retry.stopped(now)
	}
	permanent := r.retry.permanent
	m.table.mu.Unlock()
	m.registry.markBroken(r, reason, permanent)
	if err := group.Close(); err != nil {
		m.logger.Warn("closing a stopped replica failed", "set", r.set, "err", err)
	}
	if permanent {
		return nil
	}
	return m.open(ctx, set, r)
}
