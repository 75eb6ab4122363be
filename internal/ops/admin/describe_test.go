package admin_test

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/ops/admin"
	"github.com/quorate/quorate/internal/testing/testserver"
	"github.com/quorate/quorate/internal/testing/testwait"
)

// awaitSet describes a set until its replicas are as they are to be.
func awaitSet(t *testing.T, n *server, id quorate.ReplicaSetID, what string, good func(admin.SetDetails) bool) (d admin.SetDetails) {
	t.Helper()
	testwait.Until(t, what, func() error {
		if d = get[admin.SetDetails](t, n, fmt.Sprintf("describe/set?set=%d", id)); !good(d) {
			return fmt.Errorf("set %d is %+v", id, d)
		}
		return nil
	})
	return d
}

func allWell(d admin.SetDetails) bool {
	if d.Intent != nil {
		return false // a replica that joins is made anew by itself until the metadata confirm it
	}
	leaders := 0
	for _, r := range d.Replicas {
		if r.Role != admin.RoleVoter && r.Role != admin.RoleCopy || r.Broken != "" || r.Serving == "nothing" || r.Serving == "unknown" {
			return false
		}
		if r.Leader {
			leaders++
		}
	}
	return len(d.Replicas) == 3 && (d.State == "sealed" || leaders == 1)
}

// measures returns nil if a node knows the load of node-2, and the size and lag of a set.
func measures(t *testing.T, n *server, id quorate.ReplicaSetID) error {
	t.Helper()
	node := get[admin.NodeDetails](t, n, "describe/node?node=node-2")
	if node.HeardAt.IsZero() || node.WritesPerSecond == nil || node.CPU == nil || node.MemoryBytes == 0 || node.DiskBytes < node.FreeBytes {
		return fmt.Errorf("%s has heard of node-2 %+v", n.name, node.Node)
	}
	sets := get[[]admin.MeasuredSet](t, n, "cluster/sets?detail=1")
	for _, set := range sets {
		if set.Set.Set == id && len(set.Lag) == 2 && set.Samples != nil {
			return nil
		}
	}
	return fmt.Errorf("%s does not measure set %d: %+v", n.name, id, sets)
}

func TestEverythingAboutAClusterIsShownAtAnyNode(t *testing.T) {
	t.Parallel()
	testserver.Allow503(t)
	nodes := startNodes(t, testserver.Now, testserver.Founders(t, 3)...)
	nodes[0].WriteJobs(t, testserver.Now(), 1)
	id := get[[]admin.Set](t, nodes[0], "cluster/sets")[0].Set
	for _, n := range nodes {
		d := awaitSet(t, n, id, "the set to have a leader", func(d admin.SetDetails) bool { return allWell(d) && d.Term > 0 && d.Leader != "" })
		if d.State != "open" || d.Policy != "default" || d.BoundsVersion != 1 || len(d.Formed) == 0 || d.Intent != nil || d.Sealed != nil {
			t.Errorf("%s shows the set as %+v", n.name, d)
		}
		node := get[admin.NodeDetails](t, n, "describe/node?node=node-2")
		if node.Name != "node-2" || node.State != "active" || len(node.Sets) != node.Replicas || node.Replicas == 0 {
			t.Errorf("%s shows node-2 as %+v", n.name, node)
		}
		testwait.Until(t, "a heartbeat and a leader", func() error { return measures(t, n, id) })
		for _, r := range node.Sets {
			if r.Node != "node-2" {
				t.Errorf("replica %+v is listed on node-2", r)
			}
		}
		if list := get[[]admin.Replica](t, n, "replicas?node=node-3"); len(list) != node.Replicas {
			t.Errorf("node-3 has %d replicas, node-2 %d", len(list), node.Replicas)
		}
		if list := get[[]admin.Replica](t, n, "replicas?broken=true"); len(list) != 0 {
			t.Errorf("broken: %+v", list)
		}
	}
	n := nodes[1]
	testwait.For(t, "the node to know of the tenant", func() bool { return len(get[[]admin.Tenant](t, n, "tenants")) == 1 })
	policy := get[admin.PolicyDetails](t, n, "describe/policy")
	if policy.Replicas != 3 || policy.Tenants != 1 || len(policy.Buckets) < 2 {
		t.Errorf("the policy is %+v", policy)
	}
	bucket := get[admin.BucketDetails](t, n, fmt.Sprintf("describe/bucket?bucket=%d", policy.Buckets[0].Bucket))
	if bucket.Sets != 2 || len(bucket.List) != 2 || len(bucket.List[0].Members) != 3 {
		t.Errorf("the bucket is %+v", bucket)
	}
	described := get[admin.TenantDetails](t, n, "describe/tenant?tenant="+get[[]admin.Tenant](t, n, "tenants")[0].Name)
	if described.Policy != "default" || len(described.Placements) != 1 || described.Placements[0].From != "the beginning" {
		t.Errorf("the tenant is %+v", described)
	}
	for _, path := range []string{"describe/set?set=999999", "describe/bucket?bucket=999", "describe/tenant?tenant=z", "describe/policy?policy=z", "describe/node?node=z", "replicas?set=999999"} {
		status, text := testserver.Ask(t, path, func() (int, string) { return n.RequestAdmin(t, http.MethodGet, "/api/v1/admin/"+path, nil) })
		if status != http.StatusNotFound {
			t.Errorf("%s: %d %s", path, status, text)
		}
	}
}
