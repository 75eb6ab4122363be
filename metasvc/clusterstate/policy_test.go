package clusterstate_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/quorate/quorate/metasvc/clusterstate"
)

func TestProtocol11ShardsFollowTheDataNodes(t *testing.T) {
	nodes := func(n int, roles clusterstate.Roles, state clusterstate.NodeState, zone string) []*clusterstate.Node {
		return slices.Repeat([]*clusterstate.Node{{NodeSpec: clusterstate.NodeSpec{Roles: roles, Zone: zone}, State: state}}, n)
	}
	data := func(n int, zone string) []*clusterstate.Node {
		return nodes(n, clusterstate.AllRoles, clusterstate.NodeActive, zone)
	}
	others := slices.Concat(
		nodes(2, clusterstate.RoleMeta|clusterstate.RoleGateway, clusterstate.NodeActive, "a"),
		nodes(2, clusterstate.AllRoles, clusterstate.NodeDraining, "a"),
		nodes(2, clusterstate.AllRoles, clusterstate.NodeRemoved, "a"))
	auto := clusterstate.PolicySpec{Shards: 2, AutoShards: true}
	for name, tc := range map[string]struct {
		policy clusterstate.PolicySpec
		nodes  []*clusterstate.Node
		want   int
	}{
		"a single node":          {auto, data(1, "a"), 2},
		"seven nodes":            {auto, data(7, "a"), 7},
		"nodes without replicas": {auto, slices.Concat(data(3, "a"), others), 3},
		"a policy of one zone":   {clusterstate.PolicySpec{Shards: 2, AutoShards: true, Zones: []string{"b"}}, slices.Concat(data(3, "a"), data(4, "b")), 4},
		"too many nodes":         {auto, data(clusterstate.MaxShards+1, "a"), clusterstate.MaxShards},
		"a given number":         {clusterstate.PolicySpec{Shards: 2}, data(7, "a"), 2},
	} {
		assert.Equal(t, tc.want, tc.policy.ShardsAmong(tc.nodes), name)
	}
}
