package lifecycle

import (
	"context"
	"fmt"

	"github.com/quorate/quorate/metasvc"
)

// The points between the steps of a removal.
const (
	momentLeftHidden moment = "the removed replica is hidden and stopped"
	momentLeftMoved  moment = "the removed replica's files are in the trash"
)

// leave moves the files of a removed replica to the trash, also those of a quarantined
// one unless they are kept for salvage, and reports it (PROTOCOL 16, 37).
func (m *Manager) leave(ctx context.Context, set *metasvc.ReplicaSet, r *replica) error {
	if !m.table.takesPlace(r) {
		m.cfg.Replicas.Remove(r.set)
	}
	if err := m.table.stop(r); err != nil {
		m.logger.Warn("closing a removed replica failed", "set", r.set, "err", err)
	}
	if err := m.cfg.moment(momentLeftHidden); err != nil {
		return err
	}
	if err := m.discard(ctx, set, r, "removed from its set"); err != nil {
		return fmt.Errorf("remove replica %v of set %v: %w", r.id, r.set, err)
	}
	if err := m.cfg.moment(momentLeftMoved); err != nil {
		return err
	}
	if err := m.cfg.Client.ReportLeft(ctx, r.set, r.id); err != nil {
		return fmt.Errorf("report that replica %v has left set %v: %w", r.id, r.set, err)
	}
	m.table.mu.Lock()
	delete(m.table.leaving, r.id)
	m.table.mu.Unlock()
	return nil
}
