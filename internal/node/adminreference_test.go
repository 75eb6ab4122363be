package node

import (
	"flag"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/tenant/access"
	"github.com/quorate/quorate/internal/testing/apiref"
	"github.com/quorate/quorate/internal/testing/testserver"
	"github.com/quorate/quorate/promql"
)

var updateReference = flag.Bool("update", false, "generate docs/admin-api.md")

func TestTheReferenceHasEveryAdminRoute(t *testing.T) {
	t.Parallel()
	const (
		document = "../../docs/admin-api.md"
		generate = "go test ./internal/node -run Reference -update"
		marker   = "<!-- the rest is generated: " + generate + " -->\n"
	)
	reference, err := apiref.Read(t.Context(), "../..")
	require.NoError(t, err)
	table := startNode(t, testserver.Settings(t.TempDir())).reloader.gateway.routes
	served, described := adminPatterns(t, table), reference.Patterns()
	for _, pattern := range served {
		assert.True(t, slices.Contains(described, pattern), "%s has no description; internal/testing/apiref says how to write one", pattern)
	}
	for _, pattern := range described {
		assert.True(t, slices.Contains(served, pattern), "%s is described, but not served", pattern)
	}

	always, optional := publicNeeds(table, false), publicNeeds(table, true)
	page, err := reference.Page(func(method, path string) string {
		r := httptest.NewRequestWithContext(t.Context(), method, path, nil)
		if token := tokenFor[always(r)]; token != "" {
			return "Token: " + token + "; always on `http.listen`."
		}
		if token := tokenFor[optional(r)]; token != "" {
			return "Token: " + token + "."
		}
		require.Equal(t, access.Anyone, optional(r), "tokenFor lacks what %s needs", path)
		return "Only on `admin.listen`."
	})
	require.NoError(t, err)

	content, err := os.ReadFile(document)
	require.NoError(t, err)
	introduction, _, found := strings.Cut(string(content), marker)
	require.True(t, found, "%s lacks the line %s", document, marker)
	if want := introduction + marker + page; *updateReference {
		require.NoError(t, os.WriteFile(document, []byte(want), 0o644))
	} else if string(content) != want {
		t.Errorf("%s differs from the routes; run: %s", document, generate)
	}
}

// tokenFor has the words that the introduction of the page explains.
var tokenFor = map[access.Need]string{access.Watch: "read", access.AdminCluster: "admin", access.Delete: "tenant admin"}

// adminPatterns returns the methods and paths that the admin listener serves.
func adminPatterns(t *testing.T, table *routeTable) (patterns []string) {
	t.Helper()
	queries := table.handlers.Load().queries
	// The listener passes these paths on to the other muxes.
	mounts := []string{"/-/reload", "/api/v1/admin/", "/api/v1/admin/queries", "/api/v1/admin/queries/", "/api/v1/admin/tsdb/"}
	for _, mux := range []http.Handler{table.adminHandler(), table.operationMux(), queries.QueriesHandler("/admin/queries"), queries.AdminHandler()} {
		for _, pattern := range patternsOf(t, mux) {
			for _, prefix := range promql.Prefixes() {
				pattern = strings.Replace(pattern, prefix, promql.Prefix, 1)
			}
			if strings.Contains(pattern, "/debug/pprof") {
				pattern = "GET /debug/pprof/"
			}
			if !slices.Contains(mounts, pattern) {
				patterns = append(patterns, strings.TrimSuffix(pattern, "{$}"))
			}
		}
	}
	return patterns
}

// publicNeeds returns a function that says what a request to http.listen needs, with or without http.enable_admin_api.
func publicNeeds(of *routeTable, adminAPI bool) func(*http.Request) access.Need {
	table, settings := *of, *of.settings
	settings.HTTP.EnableAdminAPI, table.settings = adminAPI, &settings
	mux, needs := http.NewServeMux(), make(map[string]access.Need)
	for _, r := range table.publicRoutes(table.handlers.Load().writes) {
		mux.Handle(r.pattern, r.handler)
		needs[r.pattern] = r.need
	}
	return func(r *http.Request) access.Need {
		_, pattern := mux.Handler(r)
		return needs[pattern]
	}
}
