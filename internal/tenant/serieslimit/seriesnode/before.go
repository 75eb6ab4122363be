package seriesnode

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/nodeproto"
	"github.com/quorate/quorate/internal/wire"
	"github.com/quorate/quorate/metasvc"
)

// NotBefore returns the positions of the series that the bucket before a set's does not have.
func (s *Memory) NotBefore(ctx context.Context, id quorate.ReplicaSetID, tenant quorate.TenantID, series [][]byte) ([]int, error) {
	before, err := s.bucketBefore(ctx, id, tenant)
	if err != nil {
		return nil, err
	}
	if before == nil {
		return positions(len(series)), nil
	}
	byShard := make([][]int, len(before.Sets))
	for i, labels := range series {
		shard := wire.ShardHash(tenant, labels) % uint64(len(byShard))
		byShard[shard] = append(byShard[shard], i)
	}
	var fresh []int
	for shard, asked := range byShard {
		if len(asked) == 0 {
			continue
		}
		request := &nodeproto.UnknownRequest{Set: uint64(before.Sets[shard].ID), Tenant: uint64(tenant)}
		for _, i := range asked {
			request.Series = append(request.Series, series[i])
		}
		unknown, err := s.askUnknown(ctx, before.Sets[shard], request)
		if err != nil {
			return nil, err
		}
		for _, at := range unknown {
			if at >= len(asked) {
				return nil, fmt.Errorf("%w: set %v does not know series %d of %d", nodeproto.ErrMalformed, before.Sets[shard].ID, at, len(asked))
			}
			fresh = append(fresh, asked[at])
		}
	}
	slices.Sort(fresh)
	return fresh, nil
}

func positions(n int) []int {
	all := make([]int, n)
	for i := range all {
		all[i] = i
	}
	return all
}

// bucketBefore returns the bucket that has a tenant's samples just before those of a set. It is
// nil if there is none, or if the set's time is over: memory is reserved only for the next bucket.
func (s *Memory) bucketBefore(ctx context.Context, id quorate.ReplicaSetID, tenant quorate.TenantID) (*metasvc.Bucket, error) {
	t, m, err := s.config.Meta.Client.TenantByID(ctx, tenant)
	if quorate.KindOf(err) == quorate.NotFound {
		return nil, nil // another node has just created it
	} else if err != nil {
		return nil, err
	}
	set := m.Set(id)
	if set == nil || set.Bounds.Range.End <= s.config.Now().UnixMilli() {
		return nil, nil
	}
	last := set.Bounds.Range.Start - 1
	return m.Bucket(t.PolicyAt(last), last), nil
}

// askUnknown asks the replica on this node, or else one member after the other. A replica that is
// behind is good enough: it lacks at most the series of the last moments.
func (s *Memory) askUnknown(ctx context.Context, set *metasvc.ReplicaSet, request *nodeproto.UnknownRequest) ([]int, error) {
	if !hasIndex(set) {
		return positions(len(request.GetSeries())), nil
	}
	answer, err := s.answerUnknown(ctx, s.config.Self, request)
	for i := 0; err != nil && i < len(set.Members); i++ {
		node := set.Members[i].Node
		if node == s.config.Self {
			continue
		}
		var failed error
		if answer, failed = nodeproto.MethodSeriesUnknown.Call(ctx, impatient(s.config.Port), node, request); failed == nil {
			err = nil
			break
		}
		err = errors.Join(err, failed)
	}
	if err != nil {
		return nil, err
	}
	unknown := make([]int, len(answer.GetPositions()))
	for i, at := range answer.GetPositions() {
		unknown[i] = int(at)
	}
	return unknown, nil
}

func (s *Memory) answerUnknown(_ context.Context, _ quorate.NodeID, r *nodeproto.UnknownRequest) (*nodeproto.UnknownResponse, error) {
	set := quorate.ReplicaSetID(r.GetSet())
	replica, err := s.config.Replicas.Get(set)
	if err != nil {
		return nil, err
	}
	if replica.Group() == nil {
		return nil, quorate.Errorf(quorate.Unavailable, "set %v is sealed", set)
	}
	if status := replica.Group().Status(); status.AppliedIndex+mostBehind < status.LastIndex {
		return nil, quorate.Errorf(quorate.Unavailable, "the replica of set %v is replaying its log", set)
	}
	answer := new(nodeproto.UnknownResponse)
	for _, at := range replica.Shard().Unknown(quorate.TenantID(r.GetTenant()), r.GetSeries()) {
		answer.Positions = append(answer.Positions, uint32(at))
	}
	return answer, nil
}

// mostBehind is how many entries of its log a replica may not have applied when it says which
// series it has.
const mostBehind = 16
