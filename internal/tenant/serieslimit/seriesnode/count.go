package seriesnode

import (
	"context"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/nodeproto"
	"github.com/quorate/quorate/internal/tenant/serieslimit"
)

// Counter returns the active series of a tenant's label sets in the whole cluster, by selector.
type Counter func(ctx context.Context, tenant quorate.TenantID) (map[string]uint64, error)

// count is the node's Counter.
func (s *shares) count(ctx context.Context, tenant quorate.TenantID) (map[string]uint64, error) {
	limits, sets, err := s.current(ctx, tenant)
	if err != nil || len(limits.LabelSets) == 0 {
		return nil, err
	}
	sums := make(map[string]uint64)
	for _, set := range sets {
		answer, err := s.countAtLeader(ctx, set, tenant)
		if err != nil {
			return nil, err
		}
		for selector, n := range answer.GetActive() {
			sums[selector] += n
		}
	}
	return sums, nil
}

func (s *shares) countAtLeader(ctx context.Context, set quorate.ReplicaSetID, tenant quorate.TenantID) (answer *nodeproto.LabelSetsResponse, err error) {
	request := &nodeproto.LabelSetsRequest{Set: uint64(set), Tenant: uint64(tenant)}
	err = quorate.Errorf(quorate.Unavailable, "set %v has no member", set)
	for _, node := range s.likelyLeaders(set) {
		if node == s.config.Self {
			answer, err = s.countHere(ctx, node, request)
		} else {
			answer = new(nodeproto.LabelSetsResponse)
			err = nodeproto.Call(request, answer, s.caller(ctx, node, methodCount))
		}
		if err == nil {
			break
		}
	}
	return answer, err
}

// countHere counts in a set that this node leads.
func (s *shares) countHere(ctx context.Context, _ quorate.NodeID, r *nodeproto.LabelSetsRequest) (*nodeproto.LabelSetsResponse, error) {
	shard, _, err := s.led(ctx, quorate.ReplicaSetID(r.GetSet()))
	if err != nil {
		return nil, err
	}
	tenant := quorate.TenantID(r.GetTenant())
	limits, _, err := s.current(ctx, tenant)
	active := make(map[string]uint64)
	for _, of := range limits.LabelSets {
		active[of.Selector] = uint64(shard.CountActive(tenant, serieslimit.Scope{LabelSet: of}, s.config.Now().UnixMilli()))
	}
	return &nodeproto.LabelSetsResponse{Active: active}, err
}
