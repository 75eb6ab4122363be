package declared

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/ops/problems"
	"github.com/quorate/quorate/internal/tenant/registry"
	"github.com/quorate/quorate/metasvc"
	"github.com/quorate/quorate/metasvc/clusterstate"
)

func TestOnlyANodeThatMayLeadWithAnotherFileDissents(t *testing.T) {
	own, other := registry.File{Tenants: map[string]registry.Tenant{"a": {}}}, registry.File{Tenants: map[string]registry.Tenant{"b": {}}}
	var nodes []*metasvc.Node
	reports := make(map[quorate.NodeID]problems.Report)
	add := func(name string, roles metasvc.Roles, file *registry.File) {
		n := &metasvc.Node{NodeSpec: clusterstate.NodeSpec{ID: quorate.NodeID{Name: name}, Roles: roles}, State: metasvc.NodeActive}
		if nodes = append(nodes, n); file != nil {
			reports[n.ID] = problems.Report{Settings: problems.Settings{Shared: map[string]string{problems.TenantsFile: digest(file.String())}}}
		}
	}
	add("same", metasvc.RoleMeta, &own)
	add("other", metasvc.RoleMeta, &other)
	add("without", metasvc.RoleMeta, &registry.File{})
	add("down", metasvc.RoleMeta, nil)
	add("data", metasvc.RoleData, &other)
	require.Equal(t, []string{"other"}, Dissenters(nodes, reports, own, true))
	require.Equal(t, []string{"same", "other", "down"}, Dissenters(nodes, reports, registry.File{}, false))
}
