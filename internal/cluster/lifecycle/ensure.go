package lifecycle

import (
	"context"
	"path/filepath"
	"slices"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/base/durable"
	"github.com/quorate/quorate/internal/wire"
	"github.com/quorate/quorate/metasvc"
	"github.com/quorate/quorate/tsdbshard"
)

// The points between the steps of a repair of a sealed replica.
const momentAside moment = "the damaged file is set aside"

// ensureFile puts a verified copy of a missing or damaged file into a replica's directory, from the
// first of the sources that has it. A damaged file stays in place until the whole copy is here.
// isDisk reports whether an error is this node's own.
func (m *Manager) ensureFile(ctx context.Context, r *replica, file tsdbshard.FileInfo, sources []quorate.NodeID) error {
	cfg := m.files.shardConfig(r)
	if err := m.fetcher.fetchFile(ctx, cfg, file, sources); err != nil {
		return err
	}
	sealed := isSealedName(file.Name)
	if sealed {
		if err := m.setAside(r, file.Name, tsdbshard.ErrDamaged); err != nil {
			return diskError{err}
		}
	}
	if err := tsdbshard.AdoptFile(cfg, file); err != nil {
		return diskError{err}
	}
	if sealed {
		m.table.mu.Lock()
		r.received, r.checked = file.SHA256, m.cfg.Now()
		m.table.mu.Unlock()
	}
	return nil
}

// sourcesOf lists the usual sources of a set's files: its other members, and then the archive.
func (m *Manager) sourcesOf(set *metasvc.ReplicaSet) []quorate.NodeID {
	return m.orArchive(set.ID, m.peers.others(set))
}

// orArchive adds the archive as the last source, if it may have files of the set.
func (m *Manager) orArchive(set setID, nodes []quorate.NodeID) []quorate.NodeID {
	if !m.files.hasArchive(set) {
		return nodes
	}
	return append(slices.Clip(nodes), theArchive)
}

// setAside renames a damaged canonical file, if it exists.
func (m *Manager) setAside(r *replica, name string, reason error) error {
	path := filepath.Join(setDir(m.cfg.DataDir, r.set, r.id), name)
	if there, err := exists(path); !there {
		return err
	}
	m.metrics.damaged.Inc()
	m.table.mu.Lock()
	r.received = [32]byte{}
	m.table.mu.Unlock()
	m.logger.Error("canonical file is damaged and set aside", "set", r.set, "replica", r.id, "path", path+damagedSuffix, "err", reason)
	if err := durable.Rename(path, path+damagedSuffix); err != nil {
		return err
	}
	return m.cfg.moment(momentAside)
}

// switchFile lets a sealed replica serve a file that it has fetched, and closes the previous one.
func (m *Manager) switchFile(set *metasvc.ReplicaSet, r *replica, file wire.SealedFile) error {
	sealed, err := m.files.openFile(set, r, file)
	if err != nil {
		return err
	}
	previous := r.sealed
	m.table.mu.Lock()
	r.damage.repaired()
	m.table.mu.Unlock()
	m.registry.serveSealed(r, sealed, r.leftover)
	if err := previous.Close(); err != nil {
		m.logger.Warn("closing a replaced file failed", "set", r.set, "err", err)
	}
	return nil
}
