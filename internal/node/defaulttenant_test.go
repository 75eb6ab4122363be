package node

import (
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/tenant/access"
	"github.com/quorate/quorate/internal/testing/testserver"
)

func withDefaultTenant(t *testing.T) config.Config {
	t.Helper()
	s := testserver.Settings(t.TempDir())
	s.MultiTenancy.Enabled, s.MultiTenancy.DefaultTenant = true, "main"
	return s
}

// writeOwnNames gives each tenant a series that has its name.
func (n *Node) writeOwnNames(t *testing.T, tenants ...string) {
	t.Helper()
	for _, tenant := range tenants {
		status, text := n.client().Request(t, http.MethodPost, "/api/v1/import/prometheus", strings.NewReader(`m{of="`+tenant+`"} 1`), tenantHeader, tenant)
		require.Equal(t, http.StatusNoContent, status, text)
	}
}

const ownNames = "/api/v1/label/of/values"

// The routes are those of the node itself, so a new one is tested too.
func TestTheDefaultTenantOpensNoMoreThanItsName(t *testing.T) {
	t.Parallel()
	s := withDefaultTenant(t)
	s.HTTP.EnableAdminAPI = true
	n := startNode(t, s)
	n.writeOwnNames(t, "main", "acme", "globex")
	senders := map[string][]string{"no token": nil}
	for name, tenants := range map[string]string{"all": "all_tenants=true", "with": "tenant=main&tenant=acme", "without": "tenant=acme&tenant=globex"} {
		senders[name] = []string{"Authorization", "Bearer " + n.createToken(t, name, "read,write,admin", tenants)}
	}
	for _, r := range n.reloader.gateway.routes.publicRoutes(n.handlers.Load().writes) {
		method, path := r.request()
		if r.need == access.AdminCluster || r.need == access.Delete || r.need == access.Anyone {
			continue // they have no default
		}
		if strings.HasSuffix(path, "/follow") {
			path += "?position=none" // else the answer never ends
		}
		for name, headers := range senders {
			want, _ := n.client().Request(t, method, path, nil, append([]string{tenantHeader, "main"}, headers...)...)
			status, text := n.client().Request(t, method, path, nil, headers...)
			assert.Equal(t, want, status, "%s %s, %s: %s", method, path, name, text)
			if name == "without" && r.need != access.Watch {
				assert.Equal(t, http.StatusForbidden, status, "%s %s: %s", method, path, text)
			}
		}
	}
}

func TestWhoGetsTheDefaultTenant(t *testing.T) {
	t.Parallel()
	n := startNode(t, withDefaultTenant(t))
	n.writeOwnNames(t, "main", "acme", "globex")
	token := func(name, tenants string) []string {
		return []string{"Authorization", "Bearer " + n.createToken(t, name, "read", tenants)}
	}
	for name, c := range map[string]struct {
		headers   []string
		status    int
		says      string
		defaulted bool
	}{
		"no header":            {nil, 200, `["main"]`, true},
		"a header":             {[]string{tenantHeader, "acme"}, 200, `["acme"]`, false},
		"an empty header":      {[]string{tenantHeader, ""}, 401, "is empty", false},
		"a token for all":      {token("all", "all_tenants=true"), 200, `["main"]`, true},
		"a token for another":  {token("one", "tenant=acme"), 200, `["acme"]`, false},
		"a token that has it":  {token("with", "tenant=acme&tenant=main"), 200, `["main"]`, true},
		"a token that has not": {token("without", "tenant=acme&tenant=globex"), 403, "because header X-Scope-OrgID is missing", false},
	} {
		t.Run(name, func(t *testing.T) {
			status, text := n.client().Request(t, http.MethodGet, ownNames, nil, c.headers...)
			require.Equal(t, c.status, status, text)
			require.Contains(t, text, c.says)
			_, rights := n.client().Request(t, http.MethodGet, "/api/v1/whoami", nil, c.headers...)
			require.Equal(t, c.defaulted, strings.Contains(rights, `"default_tenant":"main"`), rights)
		})
	}

	// The console takes a sender that is bound to tenants for one behind a proxy, and offers no others.
	_, rights := n.client().Request(t, http.MethodGet, "/api/v1/whoami", nil)
	require.Contains(t, rights, `"all_tenants":true`)
	// One tenant's problems must not pass for those of the cluster.
	status, text := n.client().Request(t, http.MethodGet, "/api/v1/admin/problems", nil)
	require.Equal(t, http.StatusForbidden, status, text)

	// An import sends the header twice to learn whether the server keeps tenants apart.
	twice, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+n.client().HTTP+ownNames, http.NoBody)
	require.NoError(t, err)
	twice.Header.Add(tenantHeader, "main")
	twice.Header.Add(tenantHeader, "main")
	answer, err := http.DefaultClient.Do(twice)
	require.NoError(t, err)
	defer answer.Body.Close()
	require.Equal(t, http.StatusBadRequest, answer.StatusCode)
}

func TestADeletionHasNoDefaultTenant(t *testing.T) {
	t.Parallel()
	s := withDefaultTenant(t)
	s.HTTP.EnableAdminAPI = true
	n := startNode(t, s)
	n.writeOwnNames(t, "main")
	for _, path := range []string{"/api/v1/admin/tsdb/delete_series?match[]=m", "/prometheus/api/v1/admin/tsdb/clean_tombstones"} {
		status, text := n.client().Request(t, http.MethodPost, path, nil)
		require.Equal(t, http.StatusUnauthorized, status, text)
		status, text = n.client().RequestAdmin(t, http.MethodPost, path, nil)
		require.Equal(t, http.StatusUnauthorized, status, text)
	}
	_, text := n.client().Request(t, http.MethodGet, ownNames, nil)
	require.Contains(t, text, `["main"]`)
}

func TestAReloadChangesTheDefaultTenant(t *testing.T) {
	t.Parallel()
	s := withDefaultTenant(t)
	wanted := s
	n := startNodeWith(t, s, Options{Live: config.NewLive(s, func() (config.Config, error) { return wanted, nil })})
	writeAfter := func(tenant, line string) int {
		wanted.MultiTenancy.DefaultTenant = tenant
		_, err := n.Reload()
		require.NoError(t, err)
		status, _ := n.client().Request(t, http.MethodPost, "/api/v1/import/prometheus", strings.NewReader(line))
		return status
	}
	require.Equal(t, http.StatusNoContent, writeAfter("main", `m{of="main"} 1`))
	require.Equal(t, http.StatusNoContent, writeAfter("acme", `m{of="acme"} 1`))
	require.Equal(t, http.StatusUnauthorized, writeAfter("", `m{of="nobody"} 1`))
	for _, tenant := range []string{"main", "acme"} {
		_, text := n.client().Request(t, http.MethodGet, ownNames, nil, tenantHeader, tenant)
		require.Contains(t, text, `["`+tenant+`"]`)
	}
}

func TestTheDefaultTenantIsNoCredential(t *testing.T) {
	t.Parallel()
	s := withDefaultTenant(t)
	s.Access.Required = true
	status, text := startNode(t, s).client().Request(t, http.MethodGet, ownNames, nil)
	require.Equal(t, http.StatusUnauthorized, status, text)
}
