package lifecycle

import (
	"context"
	"fmt"
	"path/filepath"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/base/durable"
	"github.com/quorate/quorate/metasvc"
)

// The points between the steps of a drop.
const (
	momentHidden moment = "the dropped replica is hidden and stopped"
	momentMoved  moment = "the dropped replica's files are in the trash"
)

// drop drops a set. By now every node knows about the drop, so nobody reads or writes
// the set any more. Queries with views can finish. The files move to the trash, and the
// map gets a report (PROTOCOL 16).
func (m *Manager) drop(ctx context.Context, set *metasvc.ReplicaSet, r *replica) error {
	m.cfg.Replicas.Remove(r.set)
	if err := m.table.stop(r); err != nil {
		m.logger.Warn("closing a dropped replica failed", "set", r.set, "err", err)
	}
	if err := m.cfg.moment(momentHidden); err != nil {
		return err
	}
	if err := m.discard(ctx, set, r, "dropped"); err != nil {
		return fmt.Errorf("drop set %v, replica %v: %w", r.set, r.id, err)
	}
	if err := m.cfg.moment(momentMoved); err != nil {
		return err
	}
	if err := m.cfg.Client.ReportDropped(ctx, r.set, r.id); err != nil {
		return fmt.Errorf("report set %v as dropped: %w", r.set, err)
	}
	m.table.mu.Lock()
	r.dropped = true
	m.table.mu.Unlock()
	return nil
}

// DiscardMetadata moves the files of a replica of the metadata group to the trash. The
// replica must be closed, and removed from the group according to the metadata.
func (m *Manager) DiscardMetadata(replica quorate.ReplicaID) error {
	has, err := m.cfg.Host.Exists(quorate.MetaReplicaSet, replica)
	if err != nil || !has {
		return err
	}
	entry, err := m.trash.NewEntry(quorate.MetaReplicaSet, replica)
	if err != nil {
		return err
	}
	if err := m.cfg.Host.Remove(quorate.MetaReplicaSet, replica, entry); err != nil {
		return err
	}
	m.logger.Info("metadata replica moved to the trash", "replica", replica, "trash", entry)
	return nil
}

// discard moves all files of a replica to the trash, unless they are kept for salvage. After
// a crash during a move to the trash, the rest is moved to another entry.
func (m *Manager) discard(ctx context.Context, set *metasvc.ReplicaSet, r *replica, why string) error {
	runs, err := m.cfg.Host.Exists(r.set, r.id)
	if err != nil {
		return err
	}
	dir := setDir(m.cfg.DataDir, r.set, r.id)
	has, err := exists(dir)
	if err != nil || !runs && !has {
		return err
	}
	entry, err := m.entryFor(ctx, set, r)
	if err != nil {
		return err
	}
	if err := m.cfg.Host.Remove(r.set, r.id, entry); err != nil {
		return err
	}
	if has {
		if err := m.moveBlocks(set, r, entry); err != nil {
			return err
		}
	}
	if err := durable.SyncDir(filepath.Dir(dir)); err != nil {
		return err
	}
	m.metrics.dropped.Inc()
	m.logger.Info("replica moved to the trash", "why", why, "set", r.set, "replica", r.id, "range", set.Bounds.Range, "trash", entry)
	return nil
}

// neededLocked reports whether a set that is to be dropped is still needed as a base.
// It is needed if a set over it is not open here on its recorded file, which has the base's
// samples too. awaited means that such a set has failed to get its file, or runs on its
// log. A set that is only not open yet, for example during a start, usually finds its
// file, and the base may be in the trash by then.
func (m *Manager) neededLocked(current *metasvc.Map, base *metasvc.ReplicaSet) (needed, awaited bool) {
	for set := range current.SetsOn(m.cfg.Node) {
		if set.Base != base.ID || set.State == metasvc.ReplicaSetDropping {
			continue
		}
		if r := m.table.replicas[set.ID]; r == nil || r.sealed == nil || r.servesSubstituteLocked(set) {
			needed = true
			awaited = awaited || r != nil && (r.group != nil || !r.retry.again.IsZero())
		}
	}
	return needed, awaited
}
