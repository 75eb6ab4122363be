package lifecycle

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/archive"
	"github.com/quorate/quorate/internal/cluster/replicas"
	"github.com/quorate/quorate/metasvc"
	"github.com/quorate/quorate/metasvc/clusterstate"
	"github.com/quorate/quorate/raftset"
	"github.com/quorate/quorate/tsdbshard"
)

// isDoubted reports whether a replica is damaged, or differs from other replicas.
func (m *Manager) isDoubted(r *replica) bool {
	m.table.mu.Lock()
	defer m.table.mu.Unlock()
	return r.damage.known() || r.compared.disputed.Valid()
}

// Damaged returns the sets whose replica on this node has a damaged file, differs from a majority
// or cannot be opened, and what is wrong with it. Heartbeats may tell the last only after
// brokenAfter, because the replica is then replaced. Queries can fail from the start.
func (m *Manager) Damaged() map[quorate.ReplicaSetID]string {
	m.table.mu.Lock()
	defer m.table.mu.Unlock()
	damaged := make(map[quorate.ReplicaSetID]string)
	for set, r := range m.table.replicas {
		if err := cmp.Or(r.damage.err, r.retry.broken); err != nil {
			damaged[set] = err.Error()
		}
	}
	return damaged
}

// mend examines a damaged replica. A sealed one gets its file from another node or the archive. One
// that runs on its log is quarantined, so that the repair loop replaces it. Nothing is
// given up if no other replica can stand in.
func (m *Manager) mend(ctx context.Context, set *metasvc.ReplicaSet, r *replica) error {
	m.table.mu.Lock()
	known, leftover := r.damage.err, r.leftover
	m.table.mu.Unlock()
	if leftover { // its own blocks are still here, and the verdict about them is about to be forgotten
		if err := m.remover.markIfOutvoted(r); err != nil {
			return err
		}
	}
	if errors.Is(known, errOutvoted) && r.sealed == nil {
		// Its files may well match their hashes, and have samples that no other replica has.
		return m.quarantine(ctx, r, fmt.Errorf("%w: %w", raftset.ErrDiverged, known))
	}
	if r.sealed != nil && r.remote {
		return m.mendRemote(ctx, set, r)
	}
	found, err := m.files.scrubReplica(ctx, r, r.sealed, r.shard, nil)
	if err != nil {
		return err
	}
	if found == nil {
		// The error was in memory, or the disk can read the file again.
		m.logger.Warn("a file of a replica was found damaged and reads well now", "set", r.set, "replica", r.id, "err", known)
		m.table.mu.Lock()
		if r.damage.err == known { //nolint:errorlint // it was not outvoted meanwhile
			r.damage.repaired()
		}
		m.table.mu.Unlock()
		return nil
	}
	if r.sealed == nil && !m.peers.hasOthers(set) {
		if mended, err := m.restoreOpen(ctx, r, found); mended || err != nil {
			return err
		}
	}
	if rebuilds, err := m.switcher.giveUpSubstitute(set, r, found); rebuilds || err != nil {
		return err
	}
	if !m.downloader.hasSources(set) {
		m.table.mu.Lock()
		r.damage.markOnlyCopy()
		m.table.mu.Unlock()
		m.logger.Error("the only replica of a set is damaged; nothing of it is given up", "set", r.set, "replica", r.id, "err", found)
		return nil
	}
	if r.sealed != nil {
		return m.replaceFile(ctx, set, r, found)
	}
	return m.quarantine(ctx, r, found)
}

// replaceFile replaces the file of a sealed replica with a copy from another node.
// Meanwhile, queries use other nodes. The damaged file is removed only when the
// complete copy is here.
func (m *Manager) replaceFile(ctx context.Context, set *metasvc.ReplicaSet, r *replica, damage error) error {
	m.cfg.Replicas.Break(r.set, damage, false)
	damaged := r.sealed.File()
	file, err := m.downloader.fetchEqual(ctx, set, r)
	if err == nil {
		err = m.switcher.switchFile(set, r, file)
	}
	if err != nil {
		// What is whole of the damaged file may be all that queries can reach.
		m.cfg.Replicas.Add(replicas.NewSealed(r.set, r.sealed))
		return err
	}
	m.metrics.mended.Inc()
	m.logger.Info("damaged file was replaced", "set", r.set, "replica", r.id, "file", tsdbshard.SealedFileName(file))
	if file != damaged { // so the new file has not taken its name
		return m.downloader.setAside(r, tsdbshard.SealedFileName(damaged), damage)
	}
	return nil
}

// quarantine permanently takes a replica that runs on its log out of service, if the
// other members are a quorum without it. It never votes again, and is reported as
// broken, so that another replica replaces it. Without such a quorum, it continues to
// run, and reads of its damaged parts return errors.
func (m *Manager) quarantine(ctx context.Context, r *replica, damage error) error {
	voters := r.group.Configuration().Voters
	ready := 0
	for _, v := range voters {
		if v.Node == m.cfg.Node {
			continue
		}
		if ok, err := m.peers.isReady(ctx, r.set, v); err == nil && ok {
			ready++
		}
	}
	if ready <= len(voters)/2 {
		return fmt.Errorf("set %v: replica %v is damaged and stays, since only %d of the %d others are ready to go on without it: %w", r.set, r.id, ready, len(voters)-1, damage)
	}
	if _, leads := r.group.Leadership(); leads {
		if to, ok := successor(r.group, m.cfg.Fitness); ok {
			if err := transfer(ctx, r.group, to); err != nil && !errors.Is(err, errNotYet) {
				m.logger.Warn("a damaged replica could not hand its lead over", "set", r.set, "err", err)
			}
		}
	}
	group := r.group
	m.table.mu.Lock()
	r.retry.quarantined()
	m.table.mu.Unlock()
	m.registry.markBroken(r, fmt.Errorf("%w: %w", raftset.ErrQuarantined, damage), false)
	if err := group.Close(); err != nil {
		m.logger.Warn("closing a damaged replica failed", "set", r.set, "err", err)
	}
	return errors.Join(m.remover.markIfOutvoted(r), m.cfg.Host.Quarantine(r.set, r.id, damage))
}

// restoreOpen is restoreBlocks for a replica that runs. It closes the replica if it has mended it,
// because the shard still has the damaged files open.
func (m *Manager) restoreOpen(ctx context.Context, r *replica, damage error) (mended bool, err error) {
	if mended, err = m.downloader.restoreBlocks(ctx, r, r.shard.Files()); isLost(err) {
		return false, nil
	} else if !mended {
		return false, err
	}
	group := r.group
	m.registry.markBroken(r, damage, false)
	err = group.Close()
	m.table.mu.Lock()
	defer m.table.mu.Unlock()
	r.damage.repaired()
	return true, err
}

// mendRemote examines a sealed replica that has read damage from the archive.
func (m *Manager) mendRemote(ctx context.Context, set *metasvc.ReplicaSet, r *replica) error {
	err := m.cfg.Archive.Check(ctx, r.set, tsdbshard.SealedFileInfo(set.Sealed.File))
	if err != nil && !archive.IsLost(err) {
		return errors.Join(errAway, err)
	}
	m.table.mu.Lock()
	if err == nil {
		r.damage = damage{}
	} else {
		r.damage.markOnlyCopy()
		r.damage.markLost(m.cfg.Now())
	}
	m.table.mu.Unlock()
	if err == nil {
		return nil
	}
	// Another member may still have its copy.
	m.logger.Error("the archive's file of a set is damaged or missing", "set", r.set, "err", err)
	marker := m.cfg.Client.Map().Cluster.Archive.Marker
	return m.cfg.Client.ChangeArchive(ctx, clusterstate.NoteFiles{Marker: marker, Change: clusterstate.FileMissing, Sets: []setID{r.set}})
}
