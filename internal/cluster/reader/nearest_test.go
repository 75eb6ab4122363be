package reader

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/cluster/fitness"
	"github.com/quorate/quorate/internal/cluster/router"
	"github.com/quorate/quorate/internal/testing/testwait"
	"github.com/quorate/quorate/metasvc"
)

// What may be read anywhere is read here, else in this node's zone, else
// elsewhere. Unfit nodes come later, and one that has just not answered comes last.
func TestTheNearestReplicaIsAskedFirst(t *testing.T) {
	r := newRigOf(t, 3)
	admit := func(id quorate.NodeID, zone string) {
		r.leader.do(t, metasvc.AdmitNode{Node: metasvc.NodeSpec{ID: id, Roles: metasvc.AllRoles, Zone: zone, Address: "h:1"}})
	}
	admit(r.node, "here")
	admit(r.nodes[0], "there")
	admit(r.nodes[1], "here")
	admit(r.nodes[2], "there")
	testwait.For(t, "the map to have the zones", func() bool { return r.client.Map().Node(r.nodes[2]).Zone == "there" })
	of := func(nodes ...quorate.NodeID) *metasvc.ReplicaSet {
		set := &metasvc.ReplicaSet{State: metasvc.ReplicaSetSealed}
		for i, node := range nodes {
			set.Members = append(set.Members, metasvc.Member{Node: node, Replica: quorate.ReplicaID(i + 1)})
		}
		return set
	}
	levels := make(map[quorate.NodeID]fitness.Level)
	routes := router.New(router.Config{Self: r.node, Fitness: func(node quorate.NodeID) fitness.Level { return levels[node] }})
	order := func(set *metasvc.ReplicaSet) (nodes []quorate.NodeID) {
		s := routes.SearchNearest(r.client.Map(), set)
		for node, ok := s.Next(); ok; node, ok = s.Next() {
			nodes = append(nodes, node)
		}
		return nodes
	}
	far, near, farther := r.nodes[0], r.nodes[1], r.nodes[2]
	for _, tc := range []struct{ members, want []quorate.NodeID }{
		{[]quorate.NodeID{far, near, r.node}, []quorate.NodeID{r.node, near, far}},
		{[]quorate.NodeID{far, farther, near}, []quorate.NodeID{near, far, farther}},
		{[]quorate.NodeID{farther, far}, []quorate.NodeID{farther, far}},
	} {
		if got := order(of(tc.members...)); !slices.Equal(got, tc.want) {
			t.Errorf("of %v: %v, want %v", tc.members, got, tc.want)
		}
	}
	require.Error(t, routes.NoAnswer(t.Context(), near, errDown))
	if got := order(of(far, near, r.node)); !slices.Equal(got, []quorate.NodeID{r.node, far, near}) {
		t.Errorf("with the near one silent: %v", got)
	}
	levels[r.node] = fitness.Suspect
	require.Equal(t, []quorate.NodeID{r.node, far}, order(of(far, r.node)))
	levels[r.node], levels[far] = fitness.Impaired, fitness.Draining
	require.Equal(t, []quorate.NodeID{farther, far, r.node, near}, order(of(near, far, farther, r.node)))
}
