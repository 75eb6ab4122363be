package node

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/tenant/access"
	"github.com/quorate/quorate/internal/tenant/fairqueue"
	"github.com/quorate/quorate/internal/tenant/tenancy"
)

func TestOneTenantCannotTakeAllConnections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const room = 20
		shares := requestShares{room: func() int { return room }, usage: new(fairqueue.Usage)}
		// admitted sends requests that never end, and returns how many are served.
		admitted := func(tenant string, need access.Need) (served int) {
			entered := make(chan bool)
			handler := shares.shared(tenancy.Config{}, route{
				need: need,
				handler: http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
					entered <- true
					<-t.Context().Done()
				}),
				refuse: func(http.ResponseWriter, *http.Request, error) { entered <- false },
			})
			for {
				r := httptest.NewRequest(http.MethodGet, "/", nil)
				r.Header.Set(tenancy.DefaultHeader, tenant)
				go handler.ServeHTTP(httptest.NewRecorder(), r)
				if !<-entered {
					return served
				}
				served++
			}
		}
		require.Equal(t, 16, admitted("calm", access.Anyone), "a stranger who names a tenant")
		require.Equal(t, 4, admitted("calm", access.Read))
		require.EqualValues(t, room, shares.usage.Used())
	})
}
