package lifecycle

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/quorate/quorate/internal/wire"
	"github.com/quorate/quorate/metasvc"
	"github.com/quorate/quorate/tsdbshard"
	"github.com/quorate/quorate/tsdbshard/block"
)

// The points between the steps of a swap.
const (
	momentVerified moment = "the canonical file is verified"
	momentServed   moment = "the sealed replica is served"
	momentStopped  moment = "the open replica is stopped"
	momentLogGone  moment = "the log is in the trash, the blocks are not"
	momentCleared  moment = "the log and the blocks are in the trash"
)

// errNoFile means that a sealed replica has no canonical file, cannot build it, and
// gets it from no other node.
var errNoFile = errors.New("the canonical file is not here")

// swap replaces log and blocks with the canonical file (PROTOCOL 14, (e)). It is for a
// replica that still runs on its log although the map has the set as sealed.
func (m *Manager) swap(ctx context.Context, set *metasvc.ReplicaSet, r *replica) error {
	file, err := m.prepare(ctx, set, r)
	if err != nil {
		if errors.Is(err, errNoFile) {
			// Its own samples are not known to be the agreed ones. Serving none is better
			// than serving those.
			group := r.group
			m.registry.markBroken(r, err, !m.downloader.hasSources(set))
			return errors.Join(err, group.Close())
		}
		return err
	}
	m.files.noteChecked(r)
	if err := m.cfg.moment(momentVerified); err != nil {
		return err
	}
	sealed, err := m.files.openFile(set, r, file)
	if err != nil {
		return err
	}
	group := m.registry.serveSealed(r, sealed, true)
	if err := m.cfg.moment(momentServed); err != nil {
		return errors.Join(err, group.Close())
	}
	// Queries with views of the shard can finish.
	if err := group.Close(); err != nil {
		m.logger.Warn("closing a sealed replica's log failed", "set", r.set, "err", err)
	}
	if err := m.cfg.moment(momentStopped); err != nil || file != set.Sealed.File {
		return err // beside a substitute, the log stays; see unify
	}
	return m.clear(ctx, set, r)
}

// prepare returns the recorded file or a substitute, once it is here and verified. The error wraps
// errNoFile if the replica cannot produce either from what is open here.
func (m *Manager) prepare(ctx context.Context, set *metasvc.ReplicaSet, r *replica) (none wire.SealedFile, _ error) {
	differs := m.differs(set, r)
	err := m.files.verify(ctx, set, r)
	switch {
	case errors.Is(err, tsdbshard.ErrDamaged):
		if err := m.downloader.setAside(r, tsdbshard.SealedFileName(set.Sealed.File), err); err != nil {
			return none, err
		}
	case !errors.Is(err, fs.ErrNotExist):
		return set.Sealed.File, err
	}
	switch equal, err := m.files.substitutes(ctx, set, r); {
	case err != nil:
		return none, err
	case len(equal) > 0:
		return equal[0], nil
	case differs:
		return none, fmt.Errorf("set %v: %w, and this replica's samples are not what was sealed", r.set, errNoFile)
	case m.downloader.wantsFetch(set, r):
		return none, errNotYet
	}
	select {
	case <-r.group.Replayed():
	default:
		if r.group.Status().Leader.Replica == 0 && len(r.group.Configuration().Voters) > 1 {
			// The others may be lost. A closed replica replays its log without them.
			return none, fmt.Errorf("set %v: %w, and its log has no leader", r.set, errNoFile)
		}
		return none, errNotYet // the shard may not have its own seal again yet
	}
	if err := m.rebuild(ctx, set, r, r.shard); err != nil {
		return none, err
	}
	return *r.seal.built, nil
}

// ownChecksum returns the checksum of the replica's own samples at the seal.
func ownChecksum(set *metasvc.ReplicaSet, r *replica) (checksum [32]byte, known bool) {
	if report := reportOf(set, r.id); !r.seal.known && report != nil {
		return report.Checksum, true
	}
	return r.seal.checksum, r.seal.known
}

// differs reports whether the replica's own samples are known to differ from those that
// its set was sealed with. It counts each such replica once.
func (m *Manager) differs(set *metasvc.ReplicaSet, r *replica) bool {
	own, known := ownChecksum(set, r)
	if !known || own == set.Sealed.Checksum {
		return false
	}
	m.table.mu.Lock()
	counted := r.differs
	r.differs = true
	m.table.mu.Unlock()
	if counted {
		return true
	}
	m.metrics.differing.Inc()
	m.logger.Error("replica differs from what its set was sealed as", "set", r.set, "replica", r.id,
		"own", fmt.Sprintf("%x", own[:8]), "sealed", fmt.Sprintf("%x", set.Sealed.Checksum[:8]))
	return true
}

// rebuild builds the canonical file from the replica's own samples. After it, r.seal.built is the
// recorded file or a substitute.
func (m *Manager) rebuild(ctx context.Context, set *metasvc.ReplicaSet, r *replica, shard *tsdbshard.Shard) error {
	info, sealed := shard.Sealed()
	if !sealed || info.Index != set.Sealed.Index {
		return fmt.Errorf("set %v: %w, and this replica's log does not end with the seal at entry %d", r.set, errNoFile, set.Sealed.Index)
	}
	if err := m.checkSpace(set, r); err != nil {
		return err
	}
	build := func(narrow bool) error {
		m.table.mu.Lock()
		r.seal.built, r.seal.narrow = nil, narrow // whatever was built is not here any more
		m.table.mu.Unlock()
		return m.examine(ctx, set, r, shard, info, true)
	}
	err := build(false)
	substitute := err == nil && r.seal.checksum == set.Sealed.Checksum && r.seal.built.Hash != set.Sealed.File.Hash
	if substitute && set.FileFormat() == block.PackedHistogramsFormat && !m.mayReplaceFiles() {
		// The substitute cannot be recorded, and one of the format's first writers may have built the file.
		if err = os.Remove(filepath.Join(setDir(m.cfg.DataDir, r.set, r.id), tsdbshard.SealedFileName(*r.seal.built))); err == nil {
			err = build(true)
		}
	}
	if err != nil {
		return fmt.Errorf("build the canonical file of set %v again: %w", r.set, err)
	}
	if r.seal.checksum != set.Sealed.Checksum {
		return fmt.Errorf("set %v: %w, and this replica's samples are not what was sealed", r.set, errNoFile)
	}
	m.logger.Warn("canonical file was built again", "set", r.set, "replica", r.id, "same_bytes", *r.seal.built == set.Sealed.File)
	return nil
}

// rebuildFromLog is rebuild for a replica that is not open.
func (m *Manager) rebuildFromLog(ctx context.Context, set *metasvc.ReplicaSet, r *replica) (err error) {
	if m.differs(set, r) {
		return fmt.Errorf("set %v: %w, and this replica's samples are not what was sealed", r.set, errNoFile)
	}
	if err := m.checkSpace(set, r); err != nil { // spares the replay
		return err
	}
	shard, err := m.replayToSeal(ctx, set, r)
	if err != nil {
		return fmt.Errorf("replay the log of set %v: %w", r.set, err)
	}
	defer func() { err = errors.Join(err, shard.Close()) }()
	return m.rebuild(ctx, set, r, shard)
}

// checkSpace returns an error that wraps errNoFile if a sealed set's file does not fit on the disk.
// Only the replicas that have reported the seal may use up the reserve for it: they are the majority
// that must keep the set readable.
func (m *Manager) checkSpace(set *metasvc.ReplicaSet, r *replica) error {
	if reportOf(set, r.id) != nil {
		return nil
	}
	if err := m.space.Admits(int64(set.Sealed.File.Bytes)); err != nil {
		return fmt.Errorf("set %v: %w: %w", set.ID, errNoFile, err)
	}
	return nil
}

// openSealed opens a sealed replica after a restart, or when its file has arrived. It
// also finds and completes an interrupted swap.
func (m *Manager) openSealed(ctx context.Context, set *metasvc.ReplicaSet, r *replica) error {
	err := m.openFromFile(ctx, set, r)
	if err != nil && ctx.Err() == nil && !errors.Is(err, errNotYet) {
		m.registry.markBroken(r, err, true)
	}
	return err
}

func (m *Manager) openFromFile(ctx context.Context, set *metasvc.ReplicaSet, r *replica) error {
	logged, err := m.cfg.Host.Exists(r.set, r.id)
	if err != nil {
		return err
	}
	there, err := exists(m.files.canonicalPath(set, r))
	if err != nil {
		return err
	}
	if !there {
		return m.openWithoutFile(ctx, set, r, logged)
	}
	beside, err := m.files.besideFile(set, r)
	if err != nil {
		return err
	}
	leftover := logged || len(beside) > 0
	if leftover {
		// The file will replace the log, so verify all of it first.
		err = m.files.verify(ctx, set, r)
	}
	name := tsdbshard.SealedFileName(set.Sealed.File)
	switch {
	case errors.Is(err, tsdbshard.ErrDamaged) && (logged || m.downloader.hasSources(set)):
		if err := m.downloader.setAside(r, name, err); err != nil {
			return err
		}
		return m.obtain(ctx, set, r, logged)
	case errors.Is(err, tsdbshard.ErrDamaged):
		// There is no other copy, so serve what can be read, and touch nothing else.
		m.files.noteDamage(r, err)
		leftover = false
	case err != nil:
		return err
	}
	err = m.serveFile(set, r, set.Sealed.File, leftover)
	if errors.Is(err, tsdbshard.ErrDamaged) && m.downloader.hasSources(set) {
		return cmp.Or(m.downloader.setAside(r, name, err), errNotYet) // from another node, next
	}
	return err
}

// openWithoutFile opens a sealed replica that does not have the recorded file.
func (m *Manager) openWithoutFile(ctx context.Context, set *metasvc.ReplicaSet, r *replica, logged bool) error {
	switch equal, err := m.files.substitutes(ctx, set, r); {
	case err != nil:
		return err
	case len(equal) > 0:
		m.files.noteChecked(r)
		return m.serveFile(set, r, equal[0], true)
	case !logged && set.InArchive() && m.files.hasArchive(set.ID):
		return m.openRemote(set, r)
	}
	err := m.obtain(ctx, set, r, logged)
	if errors.Is(err, errNoFile) && !logged {
		return m.openDamaged(ctx, set, r, err)
	}
	return err
}

// serveFile serves a closed replica from a file. If leftover is true, its other files are cleared next.
func (m *Manager) serveFile(set *metasvc.ReplicaSet, r *replica, file wire.SealedFile, leftover bool) error {
	sealed, err := m.files.openFile(set, r, file)
	if err != nil {
		return err
	}
	m.registry.serveSealed(r, sealed, leftover)
	m.logger.Debug("sealed replica opened", "set", r.set, "replica", r.id, "range", set.Bounds.Range, "samples", file.Samples)
	return nil
}

// obtain gets a file for a replica that is not open. It prefers another node, which is a separate
// task. Otherwise, it builds the file from the replica's own log, and serves it.
func (m *Manager) obtain(ctx context.Context, set *metasvc.ReplicaSet, r *replica, logged bool) error {
	m.differs(set, r) // counts, however it is mended
	switch {
	case m.downloader.wantsFetch(set, r):
		return errNotYet
	case !logged:
		return fmt.Errorf("set %v: %w, and its log is gone", r.set, errNoFile)
	}
	if err := m.rebuildFromLog(ctx, set, r); err != nil {
		return err
	}
	return m.serveFile(set, r, *r.seal.built, true)
}

// clear moves a sealed replica's earlier files to the trash: first its log, which never
// runs again (PROTOCOL 3), then its own blocks. The order matters if the node crashes
// in between. A log without blocks looks like a replica that a restart could open, but
// cannot. Blocks without a log do no harm.
func (m *Manager) clear(ctx context.Context, set *metasvc.ReplicaSet, r *replica) error {
	entry, err := m.entryFor(ctx, set, r)
	if err != nil {
		return err
	}
	if err := m.cfg.Host.Remove(r.set, r.id, entry); err != nil {
		return err
	}
	if err := m.cfg.moment(momentLogGone); err != nil {
		return err
	}
	if err := m.moveBesideFile(set, r, entry); err != nil {
		return err
	}
	if own, known := ownChecksum(set, r); known && own == set.Sealed.Checksum {
		if err := m.trash.MarkReplaced(entry); err != nil {
			return err
		}
	}
	m.table.mu.Lock()
	r.leftover = false
	m.table.mu.Unlock()
	m.metrics.swapped.Inc()
	m.logger.Info("set is sealed and served from its file", "set", r.set, "replica", r.id, "range", set.Bounds.Range,
		"series", set.Sealed.File.Series, "samples", set.Sealed.File.Samples, "bytes", set.Sealed.File.Bytes, "trash", entry)
	return m.cfg.moment(momentCleared)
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
