package node

import (
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/tenant/access"
	"github.com/quorate/quorate/internal/testing/testserver"
)

const deleteOwnNames = "/api/v1/admin/tsdb/delete_series?match[]=m"

func TestAnOptionalHeaderIsObeyed(t *testing.T) {
	t.Parallel()
	n := startNode(t, testserver.Settings(t.TempDir()))
	answers := func(path string, wantStatus int, want string, headers ...string) {
		t.Helper()
		status, text := n.client().Request(t, http.MethodGet, path, nil, headers...)
		require.Equal(t, wantStatus, status, text)
		require.Contains(t, text, want)
	}
	n.writeOwnNames(t, "anonymous")
	_, rights := n.client().Request(t, http.MethodGet, "/api/v1/whoami", nil)
	require.NotContains(t, rights, "header", "the console has no tenant to offer")

	n.writeOwnNames(t, "acme", "globex")
	answers("/api/v1/whoami", 200, `"header":"X-Scope-OrgID","default_tenant":"anonymous"`)
	answers(ownNames, 200, `["anonymous"]`)
	answers(ownNames, 200, `["anonymous"]`, tenantHeader, "")
	answers(ownNames, 200, `["acme"]`, tenantHeader, "acme")
	answers(ownNames, 200, `["acme","globex"]`, tenantHeader, "acme|globex")
	answers(ownNames, 400, "':'", tenantHeader, "42:7")
	answers(ownNames, 200, `["acme"]`, "Authorization", "Bearer "+n.createToken(t, "one", "read", "tenant=acme"))

	// A proxy that sets the header keeps its users from the lists of all tenants.
	answers("/api/v1/admin/tenants", 200, "globex")
	answers("/api/v1/admin/tenants", 403, "concerns all tenants", tenantHeader, "acme")

	status, text := n.client().RequestAdmin(t, http.MethodPost, deleteOwnNames, nil, tenantHeader, "")
	require.Equal(t, http.StatusUnauthorized, status, text)
	status, text = n.client().RequestAdmin(t, http.MethodPost, deleteOwnNames, nil, tenantHeader, "acme")
	require.Equal(t, http.StatusNoContent, status, text)
	answers(n.instant("count(m)"), 200, `"2"`, tenantHeader, "acme|anonymous|globex")
}

// The routes are those of the node itself, so a new one is tested too.
func TestATokenOfOtherTenantsDoesNotReachTheAnonymousOne(t *testing.T) {
	t.Parallel()
	s := testserver.Settings(t.TempDir())
	s.HTTP.EnableAdminAPI = true
	n := startNode(t, s)
	n.writeOwnNames(t, "anonymous", "acme", "globex")
	token := []string{"Authorization", "Bearer " + n.createToken(t, "two", "read,write,admin", "tenant=acme&tenant=globex")}
	for _, r := range n.reloader.gateway.routes.publicRoutes(n.handlers.Load().writes) {
		if r.need == access.Anyone || r.need == access.Watch {
			continue
		}
		method, path := r.request()
		for _, header := range [][]string{nil, {tenantHeader, ""}, {tenantHeader, "anonymous"}} {
			status, text := n.client().Request(t, method, path, nil, append(header, token...)...)
			assert.Equal(t, http.StatusForbidden, status, "%s %s, %q: %s", method, path, header, text)
		}
	}
}

func TestAnEmptyVariableRemovesNoRules(t *testing.T) {
	t.Parallel()
	n := startNode(t, testserver.Settings(t.TempDir()))
	n.writeOwnNames(t, "anonymous")
	answers := func(want int, method, path, body string, headers ...string) {
		t.Helper()
		status, text := n.client().Request(t, method, path, strings.NewReader(body), headers...)
		require.Equal(t, want, status, "%s: %s", path, text)
	}
	const rules = "/config/v1/rules/"
	for _, group := range []string{"a", "b/c"} {
		answers(http.StatusAccepted, http.MethodPost, rules+"n", "{name: "+group+", rules: [{record: r, expr: up}]}")
	}
	for _, path := range []string{"n/", "/n", "n/.", "n/a/.."} {
		answers(http.StatusBadRequest, http.MethodDelete, rules+path, "")
	}
	answers(http.StatusUnauthorized, http.MethodDelete, rules+"n", "", tenantHeader, "")

	answers(http.StatusAccepted, http.MethodDelete, rules+"n/b%2Fc", "")
	answers(http.StatusAccepted, http.MethodDelete, "/"+rules+"n", "") // a base URL may end with a slash
}

func TestADefaultTenantNeedsNoOtherSetting(t *testing.T) {
	t.Parallel()
	s := testserver.Settings(t.TempDir())
	s.MultiTenancy.DefaultTenant = "main"
	n := startNode(t, s)
	status, text := n.client().Request(t, http.MethodPost, "/api/v1/import/prometheus", strings.NewReader(`m{of="main"} 1`))
	require.Equal(t, http.StatusNoContent, status, text)
	status, text = n.client().RequestAdmin(t, http.MethodPost, deleteOwnNames, nil)
	require.Equal(t, http.StatusUnauthorized, status, text)
	_, text = n.client().Request(t, http.MethodGet, ownNames, nil, tenantHeader, "main")
	require.Contains(t, text, `["main"]`)
}
