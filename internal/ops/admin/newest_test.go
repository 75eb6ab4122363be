package admin_test

import (
	"fmt"
	"testing"

	"github.com/quorate/quorate/internal/ops/admin"
	"github.com/quorate/quorate/internal/testing/testserver"
)

// A load balancer may lead each request of an operator to another node.
func TestAllNodesKnowWhatOneHasJustCreated(t *testing.T) {
	t.Parallel()
	testserver.Allow503(t)
	settings := testserver.Founders(t, 3)
	for i := range settings {
		settings[i].MultiTenancy.Enabled = true
	}
	nodes := startNodes(t, testserver.Now, settings...)
	awaitVoters(t, nodes, 3)
	for round := range 4 {
		at := func(step int) *server { return nodes[(round+step)%3] }
		policy, tenant, token := fmt.Sprint("p", round), fmt.Sprint("t", round), fmt.Sprint("k", round)
		post[any](t, at(0), "policies/create?retention=9d&policy="+policy)
		if p := get[admin.PolicyDetails](t, at(1), "describe/policy?policy="+policy); p.Name != policy {
			t.Errorf("%+v", p)
		}
		post[any](t, at(2), "tenants/create?tenant="+tenant+"&policy="+policy)
		post[any](t, at(0), "tenants/retention?retention=7d&tenant="+tenant)
		post[any](t, at(1), "tokens/create?scopes=read&name="+token+"&tenant="+tenant)
		post[any](t, at(2), "tokens/revoke?name="+token)
	}
}
