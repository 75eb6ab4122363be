package node

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/base/instruments"
	"github.com/quorate/quorate/internal/base/waiting"
	"github.com/quorate/quorate/internal/cluster/declared"
	"github.com/quorate/quorate/internal/cluster/lifecycle"
	"github.com/quorate/quorate/internal/cluster/metalink"
	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/datadir/identity"
	"github.com/quorate/quorate/internal/datadir/volume"
	"github.com/quorate/quorate/internal/tenant/registry"
	"github.com/quorate/quorate/metasvc"
	"github.com/quorate/quorate/raftset"
)

const (
	// beatEvery is the interval of the heartbeats to the metadata leader.
	beatEvery = time.Second
	// joinMetaAgain is the pause before a node retries to create its replica of the
	// metadata group.
	joinMetaAgain = time.Second
	// removedTimeout bounds how long a start asks other nodes whether this node's
	// metadata replica is still a member. They are asked again while the replica runs
	// without a leader, so a start need not wait for machines that are gone.
	removedTimeout = time.Second
	// leaderlessFor is how long a running replica may be without a leader before other
	// nodes are asked that question.
	leaderlessFor = 5 * time.Second
)

// metaService is this node's part of the metadata service: the link to the metadata
// group, the client through which this process reads the map, and the node's replica of
// the group, if it has one. The client's state machine follows that replica, or another
// node if there is none.
type metaService struct {
	link    *metalink.Link
	client  *metasvc.Client
	beats   *metasvc.Heartbeats
	replica *metaReplica                  // nil where there is none; belongs to run, and to close after it
	here    atomic.Pointer[raftset.Group] // the replica's group, for whoever asks meanwhile
	// controller is the running replica's controller, for concurrent readers.
	controller atomic.Pointer[metasvc.Controller]
	// declared tells the leader what this node's files ask of the metadata.
	declared *declared.Reconciler
	// left is the newest replica of this node that was removed from the group, or 0.
	// Only run uses it, and the start before run.
	left quorate.ReplicaID
	// memberAt is the index of a record of the cluster that has this node's replica, or 0.
	// It is used like left.
	memberAt uint64
	// aside is this node's replica while it has diverged and is still a member, or 0.
	aside atomic.Uint64
}

// metaReplica is a replica of the metadata group with its controller, which acts while
// the replica leads.
type metaReplica struct {
	group      *raftset.Group
	controller *metasvc.Controller
	metrics    *instruments.Passing // of the controller
}

// openMeta opens the metadata service with the node's replica, if it has one. known are
// metadata nodes that were found while entering the cluster.
func (n *Node) openMeta(ctx context.Context, known []metalink.MetaNode) (_ *metaService, err error) {
	s := &metaService{beats: &metasvc.Heartbeats{Now: n.options.Now}}
	if err := n.setMetaAside(s); err != nil {
		return nil, err
	}
	machine := metasvc.NewStateMachine(metasvc.StateMachineConfig{})
	var client atomic.Pointer[metasvc.Client] // the link and the client know each other
	s.link, err = metalink.Open(metalink.Config{
		Self: n.identity.Node, Port: n.port, Greeter: n.greeter, Machine: machine,
		Map: func() *metasvc.Map {
			if c := client.Load(); c != nil {
				return c.Map()
			}
			return nil
		},
		Meta: append(known, n.seenNodes()...), Addresses: n.joinAddresses(), Address: n.spec().Address, Formats: quorate.SupportedFormats(), Lookup: lookup, Beats: s.beats,
		Logger: n.logger, Registerer: n.options.Registry,
	})
	if err != nil {
		return nil, err
	}
	s.client, err = metasvc.OpenClient(ctx, metasvc.ClientConfig{
		StateMachine: machine,
		Leader:       s.link,
		Dir:          filepath.Join(n.settings.DataDir, identity.MetaDir),
		Cluster:      n.identity.Cluster,
		Now:          n.options.Now,
		Logger:       n.logger,
		Registerer:   n.options.Registry,
	})
	if err != nil {
		return nil, err
	}
	client.Store(s.client) // from here on the link knows the map, and with it addresses
	s.declared = declared.New(declared.Config{
		Settings: n.live, Client: s.client, Leading: s.leadingSince, Heartbeats: s.beats.List, Now: n.options.Now, Logger: n.logger,
	})
	n.metaOf.Store(s)
	if err := n.openMetaReplica(ctx, s); err != nil {
		return nil, errors.Join(err, s.close())
	}
	return s, nil
}

// openMetaReplica opens the node's replica of the metadata group, if it is still a
// member.
func (n *Node) openMetaReplica(ctx context.Context, s *metaService) error {
	replica := n.identity.MetaReplica
	if replica == 0 || s.aside.Load() != 0 {
		return nil
	}
	if n.metaReplicaRemoved(ctx, s) {
		n.logger.Warn("this node's metadata replica was removed from its group while the node was away", "replica", replica)
		s.left = replica
		return n.identity.HoldMeta(n.settings.DataDir, 0)
	}
	if err := n.formMeta(ctx); err != nil {
		return err
	}
	err := n.startMetaReplica(ctx, s, replica)
	if errors.Is(err, raftset.ErrNotFormed) && replica != identity.FirstMetaReplica && !votes(s.client.Map().Cluster, replica) {
		// It was noted and never made, and so has never voted.
		n.logger.Warn("this node's metadata replica was never made", "replica", replica)
		return n.identity.HoldMeta(n.settings.DataDir, 0)
	}
	return err
}

// votes reports whether a replica is a voter according to a cluster record, which may
// be nil.
func votes(c *metasvc.Cluster, replica quorate.ReplicaID) bool {
	return c != nil && slices.ContainsFunc(c.Meta, func(m metasvc.Member) bool { return m.Replica == replica })
}

// startMetaReplica opens a replica whose files exist, and lets the link use it.
func (n *Node) startMetaReplica(ctx context.Context, s *metaService, replica quorate.ReplicaID) error {
	machine := metasvc.NewStateMachine(metasvc.StateMachineConfig{})
	group, err := n.host.Open(ctx, quorate.MetaReplicaSet, replica, machine)
	if err != nil {
		return err
	}
	if epoch := metasvc.Epoch(machine.AppliedIndex()); epoch > 0 {
		if other, found := s.link.FindEarlierLeader(ctx, epoch); found {
			err := fmt.Errorf("node %s leads the metadata group from before the restore, which was therefore not lost: this node must not lead another (docs/recovery.md, Losing the metadata)", other)
			return errors.Join(err, group.Close())
		}
	}
	metrics := &instruments.Passing{Registerer: n.options.Registry}
	controller, err := n.newController(s, group, machine, metrics)
	if err != nil {
		metrics.UnregisterAll()
		return errors.Join(err, group.Close())
	}
	s.replica = &metaReplica{group: group, controller: controller, metrics: metrics}
	s.here.Store(group)
	n.holdsMeta.Store(true)
	s.link.Attach(group, machine, controller)
	return nil
}

// metaReplicaRemoved reports whether this node's replica is no longer a member of the
// metadata group. The group itself does not tell a member that was offline when it was
// removed. IDs are never reused. So a record without the replica is final if it is
// newer than one that has the replica, or if it names a later replica. Any other record
// may be from before the replica joined. If nobody answers, the replica counts as a
// member, because all nodes may be starting at once.
func (n *Node) metaReplicaRemoved(ctx context.Context, s *metaService) bool {
	replica, own := n.identity.MetaReplica, s.client.Map().Cluster
	has := func(c *metasvc.Cluster) bool {
		return votes(c, replica) || c.MetaJoining != nil && c.MetaJoining.Replica == replica
	}
	switch {
	case own == nil || len(own.Meta) == 1 && votes(own, replica):
		return false // the only voter has nobody to ask
	case has(own):
		s.memberAt = own.ModIndex
	}
	ctx, cancel := context.WithTimeout(ctx, removedTimeout)
	defer cancel()
	record, err := s.link.ClusterRecord(ctx)
	if err != nil || has(record) {
		return false
	}
	isLater := func(m metasvc.Member) bool { return m.Replica > replica }
	return s.memberAt != 0 && record.ModIndex > s.memberAt || slices.ContainsFunc(record.Meta, isLater) || record.MetaJoining != nil && isLater(*record.MetaJoining)
}

func (n *Node) newController(s *metaService, group *raftset.Group, machine *metasvc.StateMachine, metrics prometheus.Registerer) (*metasvc.Controller, error) {
	return metasvc.NewController(metasvc.ControllerConfig{
		StateMachine:      machine,
		Leader:            s.link,
		Leadership:        group.Leadership,
		LeadershipChanged: group.Changed,
		Cluster:           n.identity.Cluster,
		Node:              n.spec(),
		MetaReplica:       identity.FirstMetaReplica,
		MetaGroup:         metaGroup{group},
		DefaultPolicy:     n.defaultPolicy(),
		NodesDeclare:      true,
		Heartbeats:        s.beats.List,
		Removed:           s.beats.SetRemoved,
		MapVersion:        func() uint64 { return s.client.Map().Version },
		Progress:          s.beats.Progress,
		MaxOldSets:        maxOldSets(n.settings),
		ReplaceAfter:      n.settings.Cluster.ReplaceAfter,
		Formats:           n.formats,
		Now:               n.options.Now,
		Logger:            n.logger,
		Registerer:        metrics,

		RetentionAbsent: n.settings.RetentionAbsent(),
		ReplicasAbsent:  n.settings.ReplicasAbsent(),
		LocalForAbsent:  n.settings.LocalForAbsent(),
	})
}

// maxOldSets returns how many sets for old samples the settings allow. An idle set
// takes about a quarter of a MiB, and some processor time for its timer.
func maxOldSets(s config.Config) int {
	const mostDerived = 1024
	if s.Storage.MaxOldSets > 0 {
		return s.Storage.MaxOldSets
	}
	return max(1, min(int(s.Flush.MaxTotalMemcacheBytes/config.MiB), mostDerived))
}

// formMeta creates the metadata group at its founder's first start. It never does that
// in a directory that the cluster has used before. Otherwise, an empty metadata log
// would replace a lost one (PROTOCOL 16). Opening the group then reports what is
// missing.
func (n *Node) formMeta(ctx context.Context) error {
	if n.identity.MetaReplica != identity.FirstMetaReplica {
		return nil // it joined, and its directory was made from a seed
	}
	for _, trace := range []string{lifecycle.SetsDir, lifecycle.TrashDir, identity.MetaDir} {
		switch entries, err := volume.ReadDir(filepath.Join(n.settings.DataDir, trace)); {
		case errors.Is(err, os.ErrNotExist):
		case err != nil:
			return err
		case len(entries) > 0:
			return nil
		}
	}
	return n.host.Form(ctx, raftset.Genesis{
		Set:     quorate.MetaReplicaSet,
		Replica: identity.FirstMetaReplica,
		Voters:  []raftset.Member{{Node: n.identity.Node, Replica: identity.FirstMetaReplica}},
	})
}

func (n *Node) defaultPolicy() metasvc.PolicySpec {
	return registry.PolicyOf(metasvc.DefaultPolicy(), n.settings.Buckets)
}

// runMeta runs this node's part of the metadata service until the context ends. It
// follows the group, sends heartbeats and runs the replica. It creates the replica when
// the map says that this node should have one, and discards it after its removal from
// the group. If the replica stops by itself, the whole node fails, and must be
// restarted.
func (n *Node) runMeta(ctx context.Context) {
	s := n.meta
	n.background.Go(func() {
		if err := s.link.Follow(ctx); errors.Is(err, metasvc.ErrTooOld) {
			n.fail(err)
		}
	})
	learn := func(answer metasvc.HeartbeatAnswer) { n.learn(ctx, answer) }
	n.background.Go(func() { _ = s.link.Beat(ctx, beatEvery, n.beat, learn) }) // returns ctx's error
	n.background.Go(func() { _ = s.link.Introduce(ctx, s.client.MapCurrent) })
	n.background.Go(func() { s.declared.Run(ctx) })
	if err := n.awaitMetaRemoval(ctx); err != nil {
		if ctx.Err() == nil {
			n.fail(fmt.Errorf("put the metadata replica away, which has diverged: %w", err))
		}
		return
	}
	for {
		if s.replica == nil && !n.awaitMetaReplica(ctx) {
			return // the context has ended
		}
		if !n.runMetaReplica(ctx) {
			return
		}
		if err := n.leaveMeta(); err != nil {
			n.fail(fmt.Errorf("put the metadata replica away, which was removed from its group: %w", err))
			return
		}
	}
}

// runMetaReplica runs the replica's controller until the context ends, the node fails,
// or other nodes say that the replica was removed. It returns true only in the last
// case.
func (n *Node) runMetaReplica(ctx context.Context) (removed bool) {
	replica := n.meta.replica
	n.meta.controller.Store(replica.controller)
	running, cancel := context.WithCancel(ctx)
	stopped := make(chan struct{})
	n.background.Go(func() {
		defer close(stopped)
		if err := replica.controller.Run(running); err != nil && running.Err() == nil {
			n.fail(fmt.Errorf("controller: %w", err))
		}
	})
	defer func() {
		cancel()
		<-stopped
	}()
	tick := time.NewTicker(leaderlessFor)
	defer tick.Stop()
	for {
		select {
		case <-stopped:
			return false
		case <-replica.group.Failed():
			err := replica.group.Status().Broken
			if errors.Is(err, raftset.ErrDiverged) {
				err = fmt.Errorf("%w; %w", err, ErrRestart)
			}
			n.fail(fmt.Errorf("metadata replica stopped: %w", err))
			return false
		case <-tick.C:
			if n.meta.link.Replaced() || replica.group.Status().Leader.Replica == 0 && n.metaReplicaRemoved(ctx, n.meta) {
				return true
			}
		}
	}
}

// leaveMeta closes the replica that was removed from the group. Its controller has
// ended. The node continues without a replica and follows another node.
func (n *Node) leaveMeta() error {
	s := n.meta
	replica := n.identity.MetaReplica
	s.link.Detach()
	s.controller.Store(nil)
	s.here.Store(nil)
	n.holdsMeta.Store(false)
	err := s.replica.group.Close()
	s.replica.metrics.UnregisterAll()
	s.replica, s.left = nil, replica
	if err != nil {
		return err
	}
	if err := n.identity.HoldMeta(n.settings.DataDir, 0); err != nil {
		return err
	}
	n.logger.Info("this node's metadata replica was removed from its group", "replica", replica)
	return n.discardLeft()
}

// discardLeft moves the files of the removed replica to the trash.
func (n *Node) discardLeft() error {
	if n.meta.left == 0 {
		return nil
	}
	return n.replicas.DiscardMetadata(n.meta.left)
}

// awaitMetaReplica waits until the map wants a metadata replica on this node, and
// creates it from another replica's seed. It returns false if the context ends.
func (n *Node) awaitMetaReplica(ctx context.Context) bool {
	var seen *metasvc.Map
	for {
		m, err := n.meta.client.AwaitMap(ctx, seen)
		if err != nil {
			return false
		}
		seen = m
		if m.Loaded() || m.Cluster == nil || m.Cluster.MetaJoining == nil || m.Cluster.MetaJoining.Node != n.identity.Node {
			continue
		}
		if m.Cluster.MetaJoining.Replica <= n.meta.left {
			continue // the map is from before that one was removed
		}
		err = n.joinMeta(ctx, m.Cluster.MetaJoining.Replica)
		if err == nil {
			n.logger.Info("metadata replica made", "replica", m.Cluster.MetaJoining.Replica)
			return true
		}
		n.logger.Warn("metadata replica cannot be made yet", "err", err)
		seen = nil
		if waiting.For(ctx, joinMetaAgain) != nil {
			return false
		}
	}
}

// joinMeta creates this node's replica of the metadata group. The identity records the
// replica only when its files exist. After a crash before that, nothing has opened the
// files, and they are created again if the group still wants the replica.
func (n *Node) joinMeta(ctx context.Context, replica quorate.ReplicaID) error {
	// A node whose disk went back in time passes through old maps. The replica that they
	// want may have voted since.
	if err := n.meta.client.ConfirmMap(ctx); err != nil {
		return err
	}
	cluster := n.meta.client.Map().Cluster
	if cluster.MetaJoining == nil || cluster.MetaJoining.Replica != replica {
		return fmt.Errorf("the metadata group no longer wants replica %d", replica)
	}
	n.meta.memberAt = cluster.ModIndex
	seed, err := n.meta.link.Seed(ctx)
	if err != nil {
		return err
	}
	if err := n.host.Join(ctx, quorate.MetaReplicaSet, replica, seed); err != nil {
		return err
	}
	if err := n.identity.HoldMeta(n.settings.DataDir, replica); err != nil {
		return err
	}
	return n.startMetaReplica(ctx, n.meta, replica)
}

// Leader returns the node that leads the metadata group, or zero if none is known.
func (s *metaService) Leader() quorate.NodeID { return s.link.Leader() }

// leadingSince returns whether this node leads the metadata group, and since when.
func (s *metaService) leadingSince() (since time.Time, leads bool) {
	if controller := s.Controller(); controller != nil {
		return controller.Leading()
	}
	return time.Time{}, false
}

// Heartbeats returns the heartbeats that this node has received as leader.
func (s *metaService) Heartbeats() []metasvc.Heartbeat { return s.beats.List() }

// Controller returns the controller of this node's replica, or nil if it has no
// replica.
func (s *metaService) Controller() *metasvc.Controller { return s.controller.Load() }

// close closes the client before the group. The client writes its copy of the map,
// which is the state of that group.
func (s *metaService) close() error {
	var errs []error
	if s.client != nil {
		errs = append(errs, s.client.Close())
	}
	if s.replica != nil {
		errs = append(errs, s.replica.group.Close())
	}
	return errors.Join(errs...)
}

// metaGroup adapts the metadata group for the controller.
type metaGroup struct{ *raftset.Group }

// Voters returns the members that vote.
func (g metaGroup) Voters() []metasvc.Member { return membersOf(g.Configuration().Voters) }

// Learners returns the members that do not vote.
func (g metaGroup) Learners() []metasvc.Member { return membersOf(g.Configuration().Learners) }

// AddLearner adds a member that does not vote.
func (g metaGroup) AddLearner(ctx context.Context, m metasvc.Member) error {
	return g.Group.AddLearner(ctx, raftset.Member(m))
}

// Remove removes a member.
func (g metaGroup) Remove(ctx context.Context, replica quorate.ReplicaID) error {
	return g.RemoveMember(ctx, replica)
}

func membersOf(list []raftset.Member) []metasvc.Member {
	members := make([]metasvc.Member, len(list))
	for i, m := range list {
		members[i] = metasvc.Member(m)
	}
	return members
}
