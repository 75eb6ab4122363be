package router

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/tenant/serieslimit"
	"github.com/quorate/quorate/internal/wire"
	"github.com/quorate/quorate/metasvc"
	"github.com/quorate/quorate/raftset"
	"github.com/quorate/quorate/tsdbshard"
)

// Replica is the replica of one ReplicaSet on this node. An open replica is a Raft
// group and the shard that the group's log builds. A sealed replica is the set's
// canonical file, without Raft.
type Replica struct {
	set   quorate.ReplicaSetID
	group *raftset.Group
	shard *tsdbshard.Shard
	meta  Meta

	// sealed is set instead of the three fields above.
	sealed *tsdbshard.Sealed

	// admit is called before each proposal. Nil admits all.
	admit func() error
	// series limits the tenants' series. Nil admits all.
	series   *serieslimit.Keeper
	capacity capacity
	// noMemory is when new series were last rejected for lack of memory, or nil.
	noMemory atomic.Pointer[time.Time]

	// fenced is the term in which this replica, as leader, has confirmed its bounds
	// with the metadata service (PROTOCOL 6).
	fenced atomic.Uint64
	opened time.Time
}

// View is a pinned state of one set, from which queries read. It holds files and memory
// until it is closed.
type View interface {
	// Tenant returns the view's samples of one tenant. For a tenant that never wrote to
	// the set, the reader is empty.
	Tenant(id quorate.TenantID) tsdbshard.TenantReader
	// TenantIn is Tenant for a reader that needs only the closed range [mint, maxt]
	// (ms). Samples outside of it may be missing.
	TenantIn(id quorate.TenantID, mint, maxt int64) tsdbshard.TenantReader
	// Close releases the state. A second Close does nothing.
	Close()
}

var (
	_ View = (*tsdbshard.View)(nil)
	_ View = (*tsdbshard.SealedView)(nil)
)

// NewReplica returns an open replica, made of a group and its shard.
func NewReplica(set quorate.ReplicaSetID, group *raftset.Group, shard *tsdbshard.Shard, meta Meta) *Replica {
	return &Replica{set: set, group: group, shard: shard, meta: meta, opened: time.Now(), capacity: capacity{limit: tsdbshard.Capacity()}}
}

// AdmitBy sets a function that can refuse writes and deletions before they are
// proposed, for example because the disk is full. It is called only while this replica
// leads. Its error is the reason. AdmitBy must be called before the replica is added to
// Replicas.
func (r *Replica) AdmitBy(admit func() error) { r.admit = admit }

// LimitSeries sets the keeper of the tenants' limits of active series. It must be called
// before the replica is added to Replicas.
func (r *Replica) LimitSeries(keeper *serieslimit.Keeper) { r.series = keeper }

// NewSealedReplica returns a sealed replica, made of the set's canonical file. It takes
// no writes.
func NewSealedReplica(set quorate.ReplicaSetID, sealed *tsdbshard.Sealed) *Replica {
	return &Replica{set: set, sealed: sealed}
}

// Set returns the ReplicaSet of the replica.
func (r *Replica) Set() quorate.ReplicaSetID { return r.set }

// id returns the ID of an open replica, or 0 for a sealed one.
func (r *Replica) id() quorate.ReplicaID {
	if r.group == nil {
		return 0
	}
	return r.group.Replica()
}

// Shard returns an open replica's state machine, or nil for a sealed one.
func (r *Replica) Shard() *tsdbshard.Shard { return r.shard }

// Group returns an open replica's Raft group, or nil for a sealed one.
func (r *Replica) Group() *raftset.Group { return r.group }

// Sealed returns a sealed replica's file, or nil for an open one.
func (r *Replica) Sealed() *tsdbshard.Sealed { return r.sealed }

// Write proposes one encoded batch and returns the result of Apply. This replica must
// be the leader. The caller may reuse the batch's memory after Write returns.
func (r *Replica) Write(ctx context.Context, batch []byte) (*wire.BatchResult, error) {
	if r.takesNothing() {
		return &wire.BatchResult{Status: wire.BatchSealed}, nil
	}
	if term, leads := r.group.Leadership(); leads && r.series != nil {
		admission, err := r.series.Admit(ctx, r.set, term, limitedShard{r.shard}, batch)
		if err != nil {
			return nil, retriable(fmt.Errorf("set %v: %w", r.set, err))
		}
		if admission.NoMemory != "" {
			r.noteNoMemory()
		}
		if len(admission.Excess) > 0 {
			return &wire.BatchResult{
				Status: wire.BatchTooManySeries, Excess: admission.Excess, SeriesLimit: admission.Limit, PerMetric: admission.PerMetric,
				NoMemory: admission.NoMemory, MemoryComes: admission.MemoryComes,
			}, nil
		}
		result, err := r.proposeWrite(ctx, batch)
		admission.Done(err == nil && result.Status == wire.BatchApplied)
		return result, err
	}
	return r.proposeWrite(ctx, batch)
}

// proposeWrite proposes a batch that the set has room for.
func (r *Replica) proposeWrite(ctx context.Context, batch []byte) (*wire.BatchResult, error) {
	if _, leads := r.group.Leadership(); leads { // a follower may lack series that the set has
		if rejected := r.rejectIfFull(batch); rejected != nil {
			return rejected, nil
		}
	}
	return propose[*wire.BatchResult](ctx, r, wire.KindWrite, r.withoutNewFamilies(batch))
}

// Delete proposes one encoded wire.Deletion and returns the result of Apply. This
// replica must be the leader.
func (r *Replica) Delete(ctx context.Context, deletion []byte) (*tsdbshard.DeleteResult, error) {
	if r.takesNothing() {
		return &tsdbshard.DeleteResult{Sealed: true}, nil
	}
	return propose[*tsdbshard.DeleteResult](ctx, r, wire.KindDelete, deletion)
}

// takesNothing reports whether the set is sealed, as far as this replica knows. A seal
// is final (PROTOCOL 14), so a further log entry would not change the outcome. Until
// the metadata has the seal, writers retry over and over, and each retry would be an
// entry.
func (r *Replica) takesNothing() bool {
	if r.sealed != nil {
		return true
	}
	_, sealed := r.shard.Sealed()
	return sealed
}

// propose commits and applies one command, and returns the result of Apply, which must
// be an A.
func propose[A any](ctx context.Context, r *Replica, kind wire.Kind, command []byte) (answer A, err error) {
	if _, leads := r.group.Leadership(); leads && r.admit != nil {
		if err := r.admit(); err != nil {
			return answer, err
		}
	}
	if err := r.fence(ctx); err != nil {
		return answer, err
	}
	got, err := r.group.Propose(ctx, kind, command)
	if err != nil {
		return answer, r.classify(err)
	}
	answer, ok := got.(A)
	if !ok {
		return answer, fmt.Errorf("set %v answered a command of kind %d with a %T", r.set, kind, got)
	}
	return answer, nil
}

// fence makes a leader confirm its bounds version with the metadata service once per
// term, before its first write. So it takes no samples beyond a cut that it has missed,
// and none at all if its set was refounded. A leader that cannot reach the metadata goes
// by its own map, and confirms when they are back (PROTOCOL 6).
func (r *Replica) fence(ctx context.Context) error {
	term, leads := r.group.Leadership()
	if !leads || r.fenced.Load() == term {
		return nil // Propose says what is wrong where this replica does not lead
	}
	if known, ok := r.unconfirmedBounds(); ok {
		return r.checkBounds(known)
	}
	confirmed, err := r.meta.ConfirmBounds(ctx, r.set)
	if err != nil {
		return retriable(quorate.Errorf(quorate.Unavailable, "set %v: confirm bounds for term %d: %w", r.set, term, err))
	}
	if err := r.checkBounds(confirmed); err != nil {
		return err
	}
	r.fenced.Store(term)
	return nil
}

// unconfirmedBounds returns the set's bounds version in this node's map, if the metadata
// are out of reach and the set may do without them. A node starts without a map lease, so
// it first gets the time of one to learn what has happened while it was down.
func (r *Replica) unconfirmedBounds() (version quorate.BoundsVersion, ok bool) {
	if r.meta.MapCurrent() || time.Since(r.opened) < metasvc.MapLease {
		return 0, false
	}
	m := r.meta.Map()
	set := m.Set(r.set)
	if set == nil {
		return 0, false
	}
	bucket := m.BucketOf(set)
	if bucket == nil || !set.TakesUnconfirmedWrites(&bucket.BucketRecord, m.Format()) {
		return 0, false
	}
	return set.RequiredBounds(), true
}

// checkBounds returns an error while the set's log lacks a bounds version.
func (r *Replica) checkBounds(intended quorate.BoundsVersion) error {
	if own := r.shard.Bounds().Version; own < intended {
		return retriable(quorate.Errorf(quorate.Unavailable, "set %v: bounds version %d is behind version %d in the metadata", r.set, own, intended))
	}
	return nil
}

// View returns a pinned view of the set that shows every write acknowledged before the
// call (PROTOCOL 24). The caller closes it. A sealed set needs no leader for that,
// because its file is the same on every node. Its deletions are in the metadata and are
// passed in (PROTOCOL 19); an open set has them in its log.
func (r *Replica) View(ctx context.Context, deletions []wire.NumberedDeletion) (View, error) {
	view, _, err := r.pin(ctx, pinConfirmed, deletions)
	return view, err
}

// pin takes a view of the replica. The error is retriable if this replica, or another
// one of the set, may soon be able to give it.
func (r *Replica) pin(ctx context.Context, mode pinMode, deletions []wire.NumberedDeletion) (view View, behind lag, err error) {
	if r.sealed != nil {
		sealed, err := r.sealed.View(deletions)
		if err != nil {
			return nil, behind, r.replaced(err)
		}
		return sealed, behind, nil
	}
	switch mode {
	case pinFile:
		return nil, behind, retriable(quorate.Errorf(quorate.Unavailable, "the sealed file of set %v is not open on this node yet", r.set))
	case pinSealed:
		if _, sealed := r.shard.Sealed(); !sealed {
			return nil, behind, retriable(quorate.Errorf(quorate.Unavailable, "the replica of set %v on this node has not reached its seal yet", r.set))
		}
	case pinStale:
		behind = r.lag()
	case pinConfirmed:
		if _, err := r.group.ConfirmRead(ctx); err != nil {
			return nil, behind, r.classify(err)
		}
	}
	open, err := r.shard.View()
	if err != nil {
		return nil, behind, r.replaced(err)
	}
	return open, behind, nil
}

// lag returns how far the replica is behind its leader, as far as it knows.
func (r *Replica) lag() lag {
	s := r.group.Status()
	newest := max(s.CommitIndex, s.LastIndex)
	return lag{stale: true, known: s.Leader.Replica != 0, entries: newest - min(newest, s.AppliedIndex)}
}

// replaced marks the error of a replica that was closed after the caller got it. It may
// be reopened or replaced by the sealed file, so a retry may find its successor. Damage
// is not retriable.
func (r *Replica) replaced(err error) error {
	err = fmt.Errorf("set %v: %w", r.set, err)
	if errors.Is(err, tsdbshard.ErrNotOpen) {
		return retriable(err)
	}
	return err
}

// classify marks a group's errors that a retry may fix. A closed group was replaced by
// the sealed file, or will be reopened. A broken group is removed from Replicas by the
// code that opened it. The errors of a group already name its set.
func (r *Replica) classify(err error) error {
	var notLeader *raftset.NotLeaderError
	if errors.As(err, &notLeader) || errors.Is(err, raftset.ErrOutcomeUnknown) || errors.Is(err, raftset.ErrStopped) {
		return retriable(err)
	}
	return err
}
