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
