package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/archive"
	"github.com/quorate/quorate/internal/base/durable"
	"github.com/quorate/quorate/metasvc"
	"github.com/quorate/quorate/metasvc/clusterstate"
	"github.com/quorate/quorate/raftset"
	"github.com/quorate/quorate/tsdbshard"
)

// A block that is missing on the disk is read from the archive (PROTOCOL 41). That is how a cold
// set lives, and how a restored or damaged replica begins.

// Archive has blocks of sets. *mount.Mount satisfies it.
type Archive interface {
	// MayHave reports whether the cluster has an archive for a set. It sends no request.
	MayHave(set quorate.ReplicaSetID) bool
	// Open returns a block that is read in place. It sends no request.
	Open(set quorate.ReplicaSetID, f tsdbshard.FileInfo) durable.RemoteFile
	// Read reads a block from an offset on. The error wraps fs.ErrNotExist if it is not there.
	Read(ctx context.Context, set quorate.ReplicaSetID, f tsdbshard.FileInfo, offset int64) (io.ReadCloser, error)
	// Check reads a whole block. archive.IsLost says whether the error is about the block.
	Check(ctx context.Context, set quorate.ReplicaSetID, f tsdbshard.FileInfo) error
	// Tail returns a set's tail in a point, and the folder that has it.
	Tail(ctx context.Context, point string, set quorate.ReplicaSetID) (*archive.Folder, *archive.Tail, error)
}

// The points between the steps of cooling.
const momentCooled moment = "the cold replica is read from the archive, and its file is still here"

// lostAgain is the pause between two attempts to fetch a file that was lost. Each may read all of it.
const lostAgain = 10 * time.Minute

// openRemote serves a sealed replica from the archive.
func (m *Manager) openRemote(set *metasvc.ReplicaSet, r *replica) error {
	cfg := m.files.shardConfig(r)
	cfg.Remote = func(f tsdbshard.FileInfo) durable.RemoteFile {
		if file := m.files.remoteFile(r.set, f); file != nil {
			return watchedFile{file, func(err error) { m.files.noteDamage(r, err) }}
		}
		return nil
	}
	sealed, err := tsdbshard.OpenRemote(cfg, set.Sealed.Index, set.Bounds.Range, set.Sealed.File)
	if err == nil {
		m.registry.serveSealed(r, sealed, false)
	}
	return err
}

// watchedFile calls lost when a read finds its object missing or too short.
type watchedFile struct {
	durable.RemoteFile
	lost func(error)
}

// ReadAt implements io.ReaderAt.
func (f watchedFile) ReadAt(b []byte, offset int64) (int, error) {
	n, err := f.RemoteFile.ReadAt(b, offset)
	return n, f.note(err)
}

// Prefetch implements durable.RemoteFile.
func (f watchedFile) Prefetch(ctx context.Context, ranges []durable.Range, files int) error {
	return f.note(f.RemoteFile.Prefetch(ctx, ranges, files))
}

func (f watchedFile) note(err error) error {
	if err != nil && archive.IsLost(err) {
		f.lost(err)
	}
	return err
}

// cool gives up the file of a cold set. It may be the last copy outside the archive, so the one there
// is read first, weeks after its upload.
func (m *Manager) cool(ctx context.Context, set *metasvc.ReplicaSet, r *replica) error {
	marker := m.cfg.Client.Map().Cluster.Archive.Marker
	switch err := m.cfg.Archive.Check(ctx, r.set, tsdbshard.SealedFileInfo(set.Sealed.File)); {
	case archive.IsLost(err):
		m.logger.Error("the archive has lost a file; it is uploaded again", "set", r.set, "err", err)
		return m.cfg.Client.ChangeArchive(ctx, clusterstate.NoteFiles{Marker: marker, Change: clusterstate.FileMissing, Sets: []setID{r.set}})
	case err != nil:
		return errors.Join(errAway, err)
	}
	if err := m.cfg.Client.ConfirmMap(ctx); err != nil {
		return errors.Join(errNotYet, err)
	}
	if now := m.cfg.Client.Map().Set(r.set); now == nil || !now.Cold || !now.Archived || now.Sealed.File != set.Sealed.File {
		return nil
	}
	local := r.sealed
	if err := m.openRemote(set, r); err != nil {
		return err
	}
	if err := local.Close(); err != nil {
		m.logger.Warn("closing a cold replica's file failed", "set", r.set, "err", err)
	}
	if err := m.cfg.moment(momentCooled); err != nil {
		return err
	}
	entry, err := m.trash.NewEntry(r.set, r.id)
	if err != nil {
		return err
	}
	if err := m.remover.moveBlocks(set, r, entry); err != nil {
		return err
	}
	m.logger.Info("set is cold and read from the archive", "set", r.set, "replica", r.id, "range", set.Bounds.Range, "trash", entry)
	return durable.SyncDir(filepath.Join(m.cfg.DataDir, SetsDir))
}

// warm fetches the file of a sealed replica that is read from the archive, and is not cold.
func (m *Manager) warm(ctx context.Context, set *metasvc.ReplicaSet, r *replica) error {
	file := tsdbshard.SealedFileInfo(set.Sealed.File)
	if err := m.downloader.download(ctx, set, r, file); err != nil {
		if isLost(err) {
			m.table.mu.Lock()
			r.damage.markLost(m.cfg.Now())
			m.table.mu.Unlock()
			m.files.noteDamage(r, fmt.Errorf("%w: the archive has lost the file: %w", tsdbshard.ErrDamaged, err))
		}
		return err
	}
	return m.switchFile(set, r, set.Sealed.File)
}

// joinCold completes a new replica of a cold set. If the member that it replaces has not given up its
// file yet, nobody may have read the archive's copy. So this one takes the file over, and cools by itself.
func (m *Manager) joinCold(ctx context.Context, set *metasvc.ReplicaSet, r *replica) error {
	_, leaves, _ := set.MemberChange()
	if leaves.Replica == 0 || leaves.Node == m.cfg.Node {
		return m.reportJoined(ctx, set, r)
	}
	file := tsdbshard.SealedFileInfo(set.Sealed.File)
	if m.space.Admits(int64(file.Bytes)) != nil { //nolint:gosec // a file's size
		// This node has no space for the file, so it reads the archive's copy now.
		if err := m.cfg.Archive.Check(ctx, r.set, file); err != nil {
			return err
		}
		return m.reportJoined(ctx, set, r)
	}
	switch err := m.downloader.ensureFile(ctx, r, file, []quorate.NodeID{leaves.Node}); {
	case err == nil:
		return m.switchFile(set, r, set.Sealed.File)
	case isDisk(err) || ctx.Err() != nil:
		return err
	}
	return m.reportJoined(ctx, set, r) // it has none, or is gone
}

// openDamaged serves what can be read of the archive's file, for a replica that cannot get a whole
// one for a reason. It returns the reason if the archive has no file either.
func (m *Manager) openDamaged(ctx context.Context, set *metasvc.ReplicaSet, r *replica, reason error) error {
	if !m.files.hasArchive(set.ID) || joins(set, r) {
		return reason
	}
	object, err := m.cfg.Archive.Read(ctx, set.ID, tsdbshard.SealedFileInfo(set.Sealed.File), 0)
	if err != nil {
		return reason
	}
	return errors.Join(object.Close(), m.openRemote(set, r))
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

// resume gives a refounded set its tail in a point. The tail's blocks stay in the archive.
func (m *Manager) resume(ctx context.Context, set *metasvc.ReplicaSet, start *raftset.Refounding) (err error) {
	if m.cfg.Archive == nil {
		return errors.New("this node has no archive")
	}
	began := time.Now()
	folder, tail, err := m.cfg.Archive.Tail(ctx, set.Point, set.ID)
	if err != nil {
		return err
	}
	rescue, err := tsdbshard.ResumeRescue(ctx, m.files.shardConfig(newReplica(set.ID, set.Founder)), tail.Manifest, tail.Index)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, rescue.Close()) }()
	if err := folder.Replay(ctx, tail, func(e quorate.LogEntry) error { return rescue.Apply(e, false) }, nil); err != nil { //nolint:contextcheck // Apply takes no context
		return err
	}
	beginAfter(start, tail.Through, tail.Last.Term)
	if start.Payload, err = rescue.Finish(ctx, set.Bounds, start.Index); err == nil {
		m.logger.Info("tail of a set read from the archive", "set", set.ID, "point", set.Point, "pieces", len(tail.Pieces), "took", time.Since(began))
	}
	return err
}

// Log returns the group of a replica whose log and blocks may go to the archive.
func (m *Manager) Log(set quorate.ReplicaSetID) (_ *raftset.Group, ok bool) {
	h, ok := m.table.holds(set)
	return h.group, ok && h.group != nil && !hasFailed(h.group) && !h.outvoted
}

// OpenBlock opens a block of a replica on this node's disk, or in its trash: the archive may lose a
// file just after its set has cooled. The error wraps fs.ErrNotExist if it is not there.
func (m *Manager) OpenBlock(set quorate.ReplicaSetID, name string) (*os.File, error) {
	var own metasvc.Member // by the map, since the replica may not be open yet
	if record := m.cfg.Client.Map().Set(set); record != nil {
		own, _ = record.MemberOn(m.cfg.Node)
	}
	f, err := os.Open(filepath.Join(setDir(m.cfg.DataDir, set, own.Replica), name))
	if errors.Is(err, fs.ErrNotExist) {
		if trashed, found := m.trash.OpenBlock(own.Replica, name); found {
			return trashed, nil
		}
	}
	return f, err
}
