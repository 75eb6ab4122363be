package lifecycle

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"time"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/metasvc"
	"github.com/quorate/quorate/raftset"
	"github.com/quorate/quorate/tsdbshard"
)

// The points between the steps of a refounding.
const (
	momentRescued   moment = "the new replica has its blocks and no manifest"
	momentRefounded moment = "the new replica is complete and not confirmed"
)

// Each refounding begins at the next multiples of these powers of two. The lost replicas
// may have been ahead of the source, but not that far.
const (
	refoundIndexShift = 40
	refoundTermShift  = 32
)

var errRefounding = errors.New("its set is being refounded")

// giveWay stops the old replica of a set that is refounded here. Its files stay.
func (m *Manager) giveWay(_ context.Context, set *metasvc.ReplicaSet, r *replica) error {
	m.cfg.Replicas.Break(r.set, errRefounding, false)
	if err := m.table.stop(r); err != nil {
		m.logger.Warn("closing a replica for a refounding failed", "set", r.set, "err", err)
	}
	m.table.mu.Lock()
	defer m.table.mu.Unlock()
	m.table.replicas[r.set] = newReplica(r.set, set.Founder)
	return nil
}

// refound creates the only replica of a refounded set, and confirms that (PROTOCOL 36).
// The source stays as it is, so after a crash the task starts again. The old replicas
// leave after the confirmation, and then the new one is opened like any other.
func (m *Manager) refound(ctx context.Context, set *metasvc.ReplicaSet, r *replica) error {
	if err := m.stillIntended(ctx, set); err != nil {
		return err
	}
	made, err := m.cfg.Host.Exists(set.ID, set.Founder)
	if err == nil && !made {
		err = m.makeFounder(ctx, set)
	}
	if err != nil {
		m.table.noteUnplanted(r, err)
		return fmt.Errorf("refound set %v: %w", set.ID, err)
	}
	m.table.mu.Lock()
	r.retry.recovered()
	m.table.mu.Unlock()
	if err := m.cfg.moment(momentRefounded); err != nil {
		return err
	}
	founder, err := m.cfg.Host.Remains(set.ID, set.Founder)
	if err != nil {
		return err
	}
	if err := m.cfg.Client.ConfirmIntent(ctx, set.ID, set.Intent.ID, founder.Index); err != nil {
		return fmt.Errorf("confirm the refounding of set %v: %w", set.ID, err)
	}
	tell := m.logger.Warn
	if m.cfg.Client.Map().Cluster.OnHold() { // a restore refounds every open set
		tell = m.logger.Info
	}
	tell("set refounded", "set", set.ID, "replica", set.Founder, "range", set.Bounds.Range, "index", founder.Index)
	return nil
}

// makeFounder writes the new replica's blocks, and then its manifest.
func (m *Manager) makeFounder(ctx context.Context, set *metasvc.ReplicaSet) error {
	if err := m.space.Admits(0); err != nil {
		return err
	}
	// Without a manifest, these files never were a replica's.
	if err := os.RemoveAll(setDir(m.cfg.DataDir, set.ID, set.Founder)); err != nil {
		return err
	}
	count := uint64(set.Refoundings) //nolint:gosec // not negative
	start := raftset.Refounding{
		Set: set.ID, Voter: raftset.Member{Node: m.cfg.Node, Replica: set.Founder},
		Index: count << refoundIndexShift, Term: count << refoundTermShift, Payload: tsdbshard.GenesisPayload(set.Bounds),
	}
	if set.Point != "" {
		if err := m.resume(ctx, set, &start); err != nil {
			return fmt.Errorf("read its tail in the archive: %w", err)
		}
	} else if refounding, _ := set.Refounding(); refounding.Source != 0 {
		if err := m.rescue(ctx, set, refounding, &start); err != nil {
			return fmt.Errorf("read replica %v: %w", refounding.Source, err)
		}
	}
	if err := m.cfg.moment(momentRescued); err != nil {
		return err
	}
	return m.cfg.Host.Refound(ctx, start)
}

// rescue gives the new replica the source's blocks and its whole log. That includes entries
// that the source does not know to be committed, because they may have been acknowledged.
func (m *Manager) rescue(ctx context.Context, set *metasvc.ReplicaSet, from metasvc.Refounding, start *raftset.Refounding) (err error) {
	remains, survey, err := m.survey(ctx, set.ID, from.Source)
	if errors.Is(err, fs.ErrNotExist) && from.Partial {
		return nil
	}
	if err != nil {
		return err
	}
	rescue, err := tsdbshard.NewRescue(ctx, survey, m.files.shardConfig(newReplica(set.ID, set.Founder)), set.ReadRange())
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, rescue.Close()) }()
	end, err := remains.ReadLog(ctx, survey.Index, rescue.Apply)
	if err != nil {
		return err
	}
	if damage := cmp.Or(remains.Damage, survey.Damage, end.Damage); damage != nil && !from.Partial {
		return fmt.Errorf("it has damage that the plan did not announce; run quorate ctl recover --set=%d: %w", set.ID, damage)
	}
	beginAfter(start, end.Index, end.Term)
	start.Payload, err = rescue.Finish(ctx, set.Bounds, start.Index)
	return err
}

// beginAfter lets a new log begin far beyond the last known entry of the old one.
func beginAfter(start *raftset.Refounding, index, term uint64) {
	start.Index = max(start.Index, (index>>refoundIndexShift+1)<<refoundIndexShift)
	start.Term = max(start.Term, (term>>refoundTermShift+1)<<refoundTermShift)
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
