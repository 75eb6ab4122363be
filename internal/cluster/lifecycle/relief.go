package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/base/waiting"
	"github.com/quorate/quorate/internal/cluster/router"
	"github.com/quorate/quorate/internal/nodeproto"
	"github.com/quorate/quorate/metasvc"
	"github.com/quorate/quorate/raftset"
)

const (
	// measureEvery is how often the free space is measured, and measureShortEvery how
	// often if there is little. Writes between two measurements are not refused.
	measureEvery      = time.Second
	measureShortEvery = 100 * time.Millisecond
	// refusedRetry is when a client may retry a write that was refused for lack of space.
	refusedRetry = 10 * time.Second
	// askSpaceEvery is how often a leader asks the other members' nodes for their free
	// space. spaceKnown is how long a response is valid.
	askSpaceEvery = 5 * time.Second
	spaceKnown    = 3 * askSpaceEvery
	// relieveAgain is the pause after a failed transfer of the leadership.
	relieveAgain = 5 * time.Second
)

// neighbours knows the free space of other nodes. The zero value knows nothing.
type neighbours struct {
	mu    sync.Mutex
	known map[quorate.NodeID]neighbour
}

type neighbour struct {
	space metasvc.Space
	asked time.Time
}

func (n *neighbours) note(node quorate.NodeID, s metasvc.Space, now time.Time) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.known == nil {
		n.known = make(map[quorate.NodeID]neighbour)
	}
	n.known[node] = neighbour{s, now}
}

// spaceOf returns a node's level, if a recent response is known.
func (n *neighbours) spaceOf(node quorate.NodeID, now time.Time) (s metasvc.Space, known bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	of, ok := n.known[node]
	return of.space, ok && now.Sub(of.asked) <= spaceKnown
}

// watchSpace measures the free space until the context ends. If space is short, it
// transfers the leadership of groups that this node should not lead, and makes the node
// refuse writes that would not fit.
func (m *Manager) watchSpace(ctx context.Context) {
	timer := time.NewTimer(0)
	defer timer.Stop()
	var asked time.Time
	var leads relief
	for {
		select {
		case <-ctx.Done():
			return
		case now := <-timer.C:
			before := m.space.Level()
			m.space.Measure()
			m.judgeWrites(now) // neighbours may take long to answer
			groups := m.table.led(m.cfg.Metadata())
			if (now.Sub(asked) >= askSpaceEvery || m.space.Level() > before) && m.cfg.Peers != nil {
				asked = now
				m.askSpace(ctx, groups)
			}
			m.judgeWrites(now)
			every := measureEvery
			if m.space.Level() > metasvc.SpaceAmple {
				every = measureShortEvery
				leads.handOn(ctx, m, groups, now)
			}
			timer.Reset(waiting.ToTick(every))
		}
	}
}

// askSpace asks the nodes of the groups' other members, all in parallel.
func (m *Manager) askSpace(ctx context.Context, groups []*raftset.Group) {
	nodes := make(map[quorate.NodeID]bool)
	for _, g := range groups {
		for _, v := range g.Configuration().Voters {
			nodes[v.Node] = v.Node != m.cfg.Node
		}
	}
	ctx, cancel := context.WithTimeout(ctx, readyTimeout)
	defer cancel()
	var all sync.WaitGroup
	for node, other := range nodes {
		if other {
			all.Go(func() { m.askSpaceOf(ctx, node) })
		}
	}
	all.Wait()
}

func (m *Manager) askSpaceOf(ctx context.Context, node quorate.NodeID) {
	var answer nodeproto.SpaceResponse
	if m.peers.ask(ctx, node, methodSpace, &emptypb.Empty{}, &answer) != nil {
		return // it stays as it was known, until that is too old
	}
	space, err := metasvc.ReadSpace(answer.GetSpace())
	if err != nil {
		m.logger.Warn("another node's space is not known", "node", node, "err", err)
		return
	}
	m.neighbours.note(node, space, time.Now())
}

// handleSpace returns this node's space level.
func (m *Manager) handleSpace(context.Context, quorate.NodeID, *emptypb.Empty) (*nodeproto.SpaceResponse, error) {
	return &nodeproto.SpaceResponse{Space: nodeproto.Space(m.space.Level())}, nil
}

// better finds a voter that can lead instead of this replica and has more space than
// this node. The voter must have enough space for writes.
func (m *Manager) better(g *raftset.Group, now time.Time) (to replicaID, ok bool) {
	most, own := metasvc.SpaceExhausted, m.space.Level()
	for _, v := range g.Configuration().Voters {
		s, known := m.neighbours.spaceOf(v.Node, now)
		if v.Node == m.cfg.Node || !known || s >= own || s >= most || s >= metasvc.SpaceFull || !isCaughtUp(g, v.Replica, now) {
			continue
		}
		to, ok, most = v.Replica, true, s
	}
	return to, ok
}

// relief transfers the leadership of groups.
type relief struct{ notBefore map[setID]time.Time }

// handOn transfers the leadership of the groups to members that have more space than
// this node.
func (l *relief) handOn(ctx context.Context, m *Manager, groups []*raftset.Group, now time.Time) {
	if l.notBefore == nil {
		l.notBefore = make(map[setID]time.Time)
	}
	for _, g := range groups {
		if now.Before(l.notBefore[g.Set()]) {
			continue
		}
		to, ok := m.better(g, now)
		if !ok {
			continue
		}
		err := transfer(ctx, g, to)
		switch {
		case ctx.Err() != nil:
			return
		case err == nil:
			delete(l.notBefore, g.Set())
			m.metrics.reliefs.Inc()
			m.logger.Info("set handed over for want of space here", "set", g.Set(), "replica", to)
		default:
			l.notBefore[g.Set()] = now.Add(relieveAgain)
			if !errors.Is(err, errNotYet) {
				m.logger.Warn("set was not handed over for want of space here", "set", g.Set(), "replica", to, "err", err)
			}
		}
	}
}

// judgeWrites decides for each replica that runs on its log whether it accepts writes.
func (m *Manager) judgeWrites(now time.Time) {
	m.table.mu.Lock()
	defer m.table.mu.Unlock()
	for _, r := range m.table.replicas {
		if r.group == nil {
			continue
		}
		if err := m.inadmissible(r.group, now); err != nil {
			r.refusal.Store(&err)
		} else {
			r.refusal.Store(nil)
		}
	}
}

// inadmissible returns why no writes are proposed to a group, or nil. Either this node
// is full, or so many members' nodes are full that no majority could store the write.
// The error is temporary, and requests wait, if a member with space is about to take
// the leadership.
func (m *Manager) inadmissible(g *raftset.Group, now time.Time) error {
	own := m.space.Level()
	voters := g.Configuration().Voters
	full := 0
	for _, v := range voters {
		s, known := m.neighbours.spaceOf(v.Node, now)
		if v.Node == m.cfg.Node {
			s, known = own, true
		}
		if known && s >= metasvc.SpaceFull {
			full++
		}
	}
	switch {
	case full > len(voters)/2 && own < metasvc.SpaceFull:
		return &quorate.Error{
			Kind: quorate.Unavailable, RetryAfter: refusedRetry,
			Err: fmt.Errorf("the disks of %d of the %d nodes that hold set %v are full (storage.full_space_bytes)", full, len(voters), g.Set()),
		}
	case own < metasvc.SpaceFull:
		return nil
	}
	reason := &quorate.Error{Kind: quorate.Unavailable, RetryAfter: refusedRetry, Err: m.space.FullError()}
	err := fmt.Errorf("set %v takes no writes on node %s: %w", g.Set(), m.cfg.Node.Name, reason)
	if _, leads := g.Leadership(); leads && full <= len(voters)/2 {
		if _, ok := m.better(g, now); ok {
			return router.Passing(err)
		}
	}
	return err
}

// refused is the function for router.Replica.AdmitBy. It returns why a write is not
// proposed here.
func (m *Manager) refused(r *replica) error {
	reason := r.refusal.Load()
	if reason == nil {
		return nil
	}
	m.metrics.refused.Inc()
	return *reason
}
