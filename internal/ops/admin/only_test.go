package admin_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/ops/admin"
	"github.com/quorate/quorate/internal/testing/testserver"
)

func TestARequestThatDeletesRejectsWhatItWouldIgnore(t *testing.T) {
	t.Parallel()
	n := startNode(t, testserver.Settings(t.TempDir()), testserver.Now)
	n.WriteJobs(t, testserver.Now(), 1)
	rejects := func(request, body, says string) {
		t.Helper()
		status, text := n.RequestAdmin(t, http.MethodPost, "/api/v1/admin/"+request, strings.NewReader(body))
		require.Equal(t, http.StatusBadRequest, status, "%s: %s", request, text)
		require.Contains(t, text, says, request)
	}
	for request := range strings.FieldsSeq(`nodes/drain?node=node-1 nodes/remove?node=node-1 tenants/create?tenant=a&policy=default
		tenants/limits?limit=ingestion_rate=1&tenant=anonymous tenants/retention?tenant=anonymous&retention=1d tenants/move?tenant=anonymous&policy=default
		tenants/unalias?tenant=a tenants/delete?tenant=anonymous tokens/revoke?name=a policies/create?policy=a&retention=1d
		policies/alter?policy=default&retention=1d retention?retention=1d retention/confirm?tenant=anonymous retention/end-grace?policy=default
		leftovers/keep?tenant=anonymous leftovers/remove?tenant=anonymous forwarders/remove?name=a&tenant=anonymous archive/check?accept_loss=true
		archive/take-back?point=1 archive/give-up?point=1 archive/reset?accept_loss=true backups/remove?name=a sets/members?set=1&remove=1&add=node-1
		sets/repair?set=1&replica=1 recover?set=1&timeout=1s salvage/discard?node=node-1 tsdb/delete_series?match[]=m&start=0`) {
		last := request[strings.LastIndexAny(request, "?&")+1:]
		rejects(request+"&dry_run=true", "", "unknown parameter")
		rejects(request[:strings.LastIndex(request, "=")+1], "", "is empty")
		rejects(request+"&"+last, "", "given 2 times")
		rejects(request, last, "not a form")
	}
	rejects("restore/finish?dry_run=true", "", "unknown parameter")
	tenants := get[[]admin.Tenant](t, n, "tenants")
	require.Len(t, tenants, 1)
	require.Equal(t, "active", tenants[0].State)
	require.Empty(t, tenants[0].Retention)
}
