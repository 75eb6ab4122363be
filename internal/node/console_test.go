package node

import (
	"net/http"
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/testing/testserver"
)

func TestBrowsersGetTheConsole(t *testing.T) {
	t.Parallel()
	s := testserver.Settings(t.TempDir())
	n := startNode(t, s)
	s = testserver.Settings(t.TempDir())
	s.HTTP.Console = false
	without := startNode(t, s)
	const page, text = `<div id="console">`, "remote write 1.0 and 2.0"
	for _, tc := range []struct {
		node         *Node
		path, accept string
		status       int
		want         string
	}{
		{n, "/", "text/html", http.StatusOK, page},
		{n, "/", "*/*", http.StatusOK, text},
		{n, "/ui", "text/html", http.StatusOK, page},
		{n, "/ui/cluster", "text/html", http.StatusOK, page},
		{n, "/ui/cluster/", "text/html", http.StatusOK, page},
		{n, "/graph?g0.expr=up&g0.tab=1", "text/html", http.StatusOK, page},
		{n, "/prometheus/graph?g0.expr=up&g0.tab=1", "text/html", http.StatusOK, page},
		{n, "/api/prom/graph?g0.expr=up&g0.tab=1", "text/html", http.StatusOK, page},
		{n, "/api/v1/query?query=7", "text/html", http.StatusOK, `"scalar"`},
		{without, "/", "text/html", http.StatusOK, text},
		{without, "/ui/", "text/html", http.StatusNotFound, ""},
		{without, "/graph", "text/html", http.StatusNotFound, ""},
	} {
		status, got := tc.node.client().Request(t, http.MethodGet, tc.path, nil, "Accept", tc.accept) // follows redirects
		if status != tc.status || !strings.Contains(got, tc.want) {
			t.Errorf("%s for %s: %d %s", tc.path, tc.accept, status, got)
		}
	}
}

func TestTheConsoleAsksForAPassword(t *testing.T) {
	t.Parallel()
	s := testserver.Settings(t.TempDir())
	s.Access.Required = true
	n := startNode(t, s)
	if status, text := n.client().Request(t, http.MethodGet, "/ui/", nil); status != http.StatusUnauthorized {
		t.Errorf("without credentials: %d %s", status, text)
	}
	bearer := "Bearer " + n.createToken(t, "reader", "read", "all_tenants=true")
	if status, text := n.client().Request(t, http.MethodGet, "/ui/", nil, "Authorization", bearer); status != http.StatusOK {
		t.Errorf("with a token: %d %s", status, text)
	}
}

func TestALinkToAQueryWithoutATenantOpensTheConsole(t *testing.T) {
	t.Parallel()
	s := testserver.Settings(t.TempDir())
	s.MultiTenancy.Enabled = true
	n := startNode(t, s)
	n.client().Operate(t, http.MethodPost, "tenants/create?tenant=acme", nil)
	const page, link = `<div id="console">`, "/api/v1/query?query=m"
	for name, c := range map[string]struct {
		path    string
		headers []string
		want    string
	}{
		"a browser":              {link, nil, page},
		"Mimir's prefix":         {"/prometheus" + link, nil, page},
		"a program":              {link, []string{"Accept", "*/*"}, "no org id"},
		"a proxy's header":       {link, []string{tenantHeader, "acme"}, `"resultType":"vector"`},
		"a token for one tenant": {link, []string{"Authorization", "Bearer " + n.createToken(t, "one", "read", "tenant=acme")}, `"resultType":"vector"`},
		"another parameter":      {link + "&time=1", nil, "no org id"},
		"another endpoint":       {"/api/v1/format_query?query=m", nil, "no org id"},
	} {
		t.Run(name, func(t *testing.T) {
			status, text := n.client().Request(t, http.MethodGet, c.path, nil, append([]string{"Accept", "text/html"}, c.headers...)...)
			if !strings.Contains(text, c.want) {
				t.Errorf("%d %s, want %s", status, text, c.want)
			}
		})
	}
}
