package node

import (
	"strings"
	"testing"

	"github.com/quorate/quorate/internal/testserver"
)

func TestSendersOfInfluxDBWorkWithTheirDefaults(t *testing.T) {
	s := testserver.Settings(t.TempDir())
	s.Access.Required = true
	n := startNode(t, s)
	secret := n.createToken(t, "writer", "write", "all_tenants=true")
	for _, c := range []struct {
		request, authorization string
		status                 int
		says                   string
	}{
		{"GET /ping", "", 204, ""},
		{"HEAD /ping", "", 204, ""},
		{"GET /ping?verbose=true", "", 200, `{"version":"1.8.0"}`},
		{"GET /health", "", 200, `"status":"pass"`},
		{"POST /query?q=CREATE+DATABASE+home", "", 401, ""},
		{"POST /query?q=CREATE+DATABASE+home&u=me&p=" + secret, "", 200, "results"},
		{"POST /write?u=me&p=" + secret, "", 204, ""},
		{"POST /api/v2/write", "Token me:" + secret, 204, ""},
	} {
		method, path, _ := strings.Cut(c.request, " ")
		status, text := n.client().Request(t, method, path, strings.NewReader("room celsius=21"), "Authorization", c.authorization)
		if status != c.status || !strings.Contains(text, c.says) {
			t.Errorf("%s with %q: %d %s", c.request, c.authorization, status, text)
		}
	}
}
