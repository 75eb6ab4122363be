package follow

import (
	"context"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/tenant/tenancy"
)

func TestOneTenantCannotTakeAllStreams(t *testing.T) {
	h := &Handler{
		Tenant: func(context.Context, string) (quorate.TenantID, error) { return 0, nil },
		Room: func(_ context.Context, _ string, work func(func(int) error) error) error {
			return work(func(int) error { return nil })
		},
	}
	status := func(tenant string) int {
		w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "/", nil)
		r.Header.Set(tenancy.DefaultHeader, tenant)
		h.ServeHTTP(w, r)
		return w.Code
	}
	h.streams.Open("storm", nil).Add(maxStreams)
	require.Equal(t, http.StatusServiceUnavailable, status("storm"))
	require.Equal(t, http.StatusNotFound, status("calm"), "it has a place, and so its tenant is looked up")
}
