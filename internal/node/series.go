package node

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/nodeproto"
	"github.com/quorate/quorate/internal/tenant/serieslimit"
	"github.com/quorate/quorate/metasvc"
)

// The methods between nodes for limits of active series; internal/nodeproto/node.proto lists
// their messages.
const (
	methodBorrow = "series.borrow"
	methodReturn = "series.return"
)

// returnTimeout bounds how long a loan waits for one set's leader.
const returnTimeout = 2 * time.Second

// seriesLimits keeps tenants within their limits of active series: for the sets that this
// node leads, and for all sets while it leads the metadata group.
type seriesLimits struct {
	node   *Node
	keeper *serieslimit.Keeper
	lender *serieslimit.Lender
	memory *seriesMemory
}

// newSeriesLimits returns the part of this node, and serves other nodes from then on.
func (n *Node) newSeriesLimits() *seriesLimits {
	s := &seriesLimits{node: n, memory: n.newSeriesMemory()}
	s.keeper = &serieslimit.Keeper{Limits: s.limits, Borrow: s.borrow, Now: n.options.Now, Memory: s.memory.gate}
	s.lender = &serieslimit.Lender{Sets: s.sets, Return: s.takeBack, Now: n.options.Now}
	n.port.Handle(methodBorrow, nodeproto.Answer(func(ctx context.Context, _ quorate.NodeID, r *nodeproto.BorrowRequest) (*nodeproto.BorrowResponse, error) {
		share, err := s.lend(ctx, serieslimit.Loan{
			Set: quorate.ReplicaSetID(r.GetSet()), Term: r.GetSetTerm(), Tenant: quorate.TenantID(r.GetTenant()), Active: int(r.GetActive()), Wanted: int(r.GetWanted()),
		})
		if errors.Is(err, serieslimit.ErrUnshared) {
			return &nodeproto.BorrowResponse{Unshared: true}, nil
		}
		return &nodeproto.BorrowResponse{Share: uint64(share.Series), Version: versionMessage(share.Version)}, err
	}))
	n.port.Handle(methodReturn, nodeproto.Answer(func(ctx context.Context, _ quorate.NodeID, r *nodeproto.ReturnRequest) (*nodeproto.ReturnResponse, error) {
		version := serieslimit.Version{Term: r.GetVersion().GetTerm(), Change: r.GetVersion().GetChange()}
		active, term, err := s.giveBack(ctx, quorate.ReplicaSetID(r.GetSet()), quorate.TenantID(r.GetTenant()), version)
		return &nodeproto.ReturnResponse{Active: uint64(active), SetTerm: term}, err
	}))
	return s
}

func versionMessage(v serieslimit.Version) *nodeproto.ShareVersion {
	return &nodeproto.ShareVersion{Term: v.Term, Change: v.Change}
}

// limits returns a tenant's limits of active series.
func (s *seriesLimits) limits(ctx context.Context, tenant quorate.TenantID) (serieslimit.Limits, error) {
	name, found := s.node.meta.Client.TenantName(tenant)
	if !found { // another node has just created it
		if err := s.node.meta.Client.ConfirmMap(ctx); err != nil {
			return serieslimit.Limits{}, err
		}
		name, _ = s.node.meta.Client.TenantName(tenant)
	}
	_, l, err := s.node.limits.of(ctx, name)
	if err != nil {
		return serieslimit.Limits{}, err
	}
	of := serieslimit.Limits{Series: l.MaxSeries, PerMetric: l.MaxSeriesPerMetric}
	if of.PerMetric > 0 {
		sets, err := s.current(ctx, name)
		if err != nil {
			return serieslimit.Limits{}, err
		}
		of.Sets = len(sets)
	}
	return of, nil
}

// borrow asks the leader of the metadata for a larger share.
func (s *seriesLimits) borrow(ctx context.Context, loan serieslimit.Loan) (serieslimit.Share, error) {
	leader := s.node.meta.Leader()
	switch leader {
	case quorate.NodeID{}:
		return serieslimit.Share{}, quorate.Errorf(quorate.Unavailable, "nobody is known to lead the metadata group")
	case s.node.identity.Node:
		return s.lend(ctx, loan)
	}
	var answer nodeproto.BorrowResponse
	err := nodeproto.Call(&nodeproto.BorrowRequest{
		Set: uint64(loan.Set), SetTerm: loan.Term, Tenant: uint64(loan.Tenant), Active: uint64(loan.Active), Wanted: uint64(loan.Wanted),
	}, &answer, func(b []byte) ([]byte, error) { return s.node.port.Call(ctx, leader, methodBorrow, b) })
	if err == nil && answer.GetUnshared() {
		err = serieslimit.ErrUnshared
	}
	return serieslimit.Share{Series: int(answer.GetShare()), Version: serieslimit.Version{Term: answer.GetVersion().GetTerm(), Change: answer.GetVersion().GetChange()}}, err
}

// lend raises a set's share, if this node leads the metadata group.
func (s *seriesLimits) lend(ctx context.Context, loan serieslimit.Loan) (serieslimit.Share, error) {
	if group := s.node.meta.Group(); group != nil {
		if term, leads := group.Leadership(); leads {
			return s.lender.Lend(ctx, term, loan)
		}
	}
	return serieslimit.Share{}, quorate.Errorf(quorate.Unavailable, "node %s does not lead the metadata group", s.node.identity.Node.Name)
}

// sets returns the sets that share a tenant's limit, and the limit.
func (s *seriesLimits) sets(ctx context.Context, tenant quorate.TenantID) (sets []quorate.ReplicaSetID, limit int, err error) {
	limits, err := s.limits(ctx, tenant)
	if err != nil {
		return nil, 0, err
	}
	client := s.node.meta.Client
	name, _ := client.TenantName(tenant)
	if limits.Series == 0 { // which the node that asks does not know yet
		return nil, 0, quorate.Errorf(quorate.Unavailable, "the limit of tenant %q has just been removed", name)
	}
	sets, err = s.current(ctx, name)
	return sets, limits.Series, err
}

// current returns the sets of the bucket in which a tenant's current samples are.
func (s *seriesLimits) current(ctx context.Context, tenant string) ([]quorate.ReplicaSetID, error) {
	t, m, _, err := s.node.meta.Client.TenantMap(ctx, tenant)
	if err != nil {
		return nil, err
	}
	now := s.node.options.Now().UnixMilli()
	if bucket := m.Bucket(t.PolicyAt(now), now); bucket != nil {
		return bucket.SetIDs, nil
	}
	return nil, nil
}

// takeBack asks the leader of a set for what it does not use.
func (s *seriesLimits) takeBack(ctx context.Context, set quorate.ReplicaSetID, tenant quorate.TenantID, version serieslimit.Version) (active int, term uint64, err error) {
	request := &nodeproto.ReturnRequest{Set: uint64(set), Tenant: uint64(tenant), Version: versionMessage(version)}
	err = quorate.Errorf(quorate.Unavailable, "set %v has no member", set)
	for _, node := range s.likelyLeaders(set) {
		if node == s.node.identity.Node {
			active, term, err = s.giveBack(ctx, set, tenant, version)
		} else {
			var answer nodeproto.ReturnResponse
			err = nodeproto.Call(request, &answer, func(b []byte) ([]byte, error) {
				ctx, cancel := context.WithTimeout(ctx, returnTimeout)
				defer cancel()
				return s.node.port.Call(ctx, node, methodReturn, b)
			})
			active, term = int(answer.GetActive()), answer.GetSetTerm()
		}
		if err == nil {
			return active, term, nil
		}
	}
	return 0, 0, err
}

// likelyLeaders returns the nodes with replicas of a set, first those that said that they
// lead it.
func (s *seriesLimits) likelyLeaders(set quorate.ReplicaSetID) (nodes []quorate.NodeID) {
	for _, beat := range s.node.meta.Heartbeats() {
		if slices.ContainsFunc(beat.Sets, func(b metasvc.SetBeat) bool { return b.Set == set && b.Leads }) {
			nodes = append(nodes, beat.Node)
		}
	}
	if record := s.node.meta.Client.Map().Set(set); record != nil {
		for _, m := range record.Members {
			if !slices.Contains(nodes, m.Node) {
				nodes = append(nodes, m.Node)
			}
		}
	}
	return nodes
}

// giveBack lowers the share of a set that this node leads to what the set uses.
func (s *seriesLimits) giveBack(ctx context.Context, set quorate.ReplicaSetID, tenant quorate.TenantID, version serieslimit.Version) (active int, term uint64, err error) {
	replica, err := s.node.open.Get(set)
	if err != nil {
		return 0, 0, err
	}
	if replica.Group() == nil {
		return 0, 0, quorate.Errorf(quorate.Unavailable, "set %v is sealed", set)
	}
	term, _ = replica.Group().Leadership()
	if _, err := replica.Group().ConfirmRead(ctx); err != nil {
		return 0, 0, quorate.Errorf(quorate.Unavailable, "%w", err)
	}
	active, err = s.keeper.GiveBack(ctx, set, tenant, term, replica.Shard(), version)
	return active, term, err
}
