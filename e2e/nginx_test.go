package e2e

import (
	"net/http"
	"os"
	"strings"
	"testing"
)

func TestNginxPassesTheAPIAsDocumented(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../docs/console.md")
	if err != nil {
		t.Fatal(err)
	}
	_, location, _ := strings.Cut(string(page), "```nginx")
	location, _, _ = strings.Cut(location, "```")
	nginx, _ := startNginx(t, "/quorate/", strings.ReplaceAll(location, defaultHTTP, startServer(t, "").address))
	for _, c := range []struct{ method, path, body, want string }{
		{http.MethodGet, "ui/", "", "<script"},
		{http.MethodPost, "api/v1/import/prometheus", strings.Repeat("# over 1 MiB\n", 100_000) + "m{path=\"/a+b\"} 1\n", ""},
		{http.MethodGet, "api/v1/export?match[]=m%7Bpath%3D%22%2Fa%2Bb%22%7D", "", `"/a+b"`},
		{http.MethodPost, "config/v1/rules/team%2Fa", "name: I/O load\nrules: [{record: r, expr: m}]\n", ""},
		{http.MethodGet, "config/v1/rules/team%2Fa/I%2FO%20load", "", "I/O load"},
	} {
		req, err := http.NewRequestWithContext(t.Context(), c.method, "http://"+nginx+"/quorate/"+c.path, strings.NewReader(c.body))
		if err != nil {
			t.Fatal(err)
		}
		if status, body := do(t, req); status/100 != 2 || !strings.Contains(string(body), c.want) {
			t.Fatalf("%s: %d %s", c.path, status, body)
		}
	}
}
