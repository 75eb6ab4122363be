package haclaim

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestALoadBalancerIsNotTakenForARelay(t *testing.T) {
	connection := func(agent, client string) (c Connection) {
		r := httptest.NewRequest(http.MethodPost, "/", nil)
		r.Header = http.Header{"User-Agent": {agent}, "X-Forwarded-For": {client}}
		WithConnection(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { c = ConnectionOf(r.Context()) })).ServeHTTP(nil, r)
		return c
	}
	require.NotZero(t, connection("vmagent", ""))
	require.Zero(t, connection("Prometheus/3.5.0", ""))
	require.NotEqual(t, connection("vmagent", "192.0.2.1"), connection("vmagent", "192.0.2.2"))
}
