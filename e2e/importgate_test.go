package e2e

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
)

// importGate is a proxy that keeps an import from finishing. Until it is open, it passes only a number of requests,
// and makes every tenth wait a second, so that the import records its progress before they are used up.
type importGate struct {
	url  string
	left atomic.Int64
	open atomic.Bool
}

func newImportGate(t *testing.T, server string) *importGate {
	t.Helper()
	target, err := url.Parse(server)
	require.NoError(t, err)
	g, proxy := &importGate{}, httputil.NewSingleHostReverseProxy(target)
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if left := g.left.Add(-1); !g.open.Load() && (left < 0 || left%10 == 0) {
			w.Header().Set("Retry-After", "1")
			http.Error(w, "later", http.StatusServiceUnavailable)
			return
		}
		proxy.ServeHTTP(w, r)
	}))
	t.Cleanup(front.Close)
	g.url = front.URL
	return g
}
