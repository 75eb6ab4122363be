package admin_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/testing/testserver"
)

func TestARetentionIsRejectedIfDoubtfulAndSaysWhatItDeletes(t *testing.T) {
	t.Parallel()
	n := startNode(t, testserver.Settings(t.TempDir()), testserver.Now)
	n.WriteJobs(t, testserver.Now().Add(-10*24*time.Hour), 1)
	const oneDay = "from forever to 5d deletes the samples of up to 1 stored day"
	for _, step := range []struct {
		request string
		status  int
		says    string
	}{
		{"POST tenants/retention?tenant=anonymous&retention=6m", http.StatusBadRequest, "by writing 0h6m"},
		{"GET describe/tenant?tenant=anonymous&retention=5d", http.StatusOK, oneDay},
		{"GET describe/policy?retention=5d", http.StatusOK, oneDay},
		{"POST tenants/retention?tenant=anonymous&retention=5d", http.StatusOK, oneDay},
		{"POST tenants/retention?tenant=anonymous&retention=0h6m", http.StatusOK, `"retention":"6m"`},
		{"POST tenants/retention?tenant=anonymous&retention=6m", http.StatusOK, `"retention":"6m"`},
		{"POST policies/create?policy=p&retention=50m&span=30m&late_window=1m&shards=1", http.StatusOK, `"retention":"50m"`},
		{"POST policies/alter?policy=p&retention=40m", http.StatusBadRequest, "not months"},
		{"POST policies/alter?policy=p&retention=0h40m", http.StatusOK, "from 50m to 40m deletes"},
		{"POST policies/alter?policy=p&retention=45m", http.StatusOK, "not months"},
		{"POST tenants/limits?tenant=anonymous&limit=ingestion_rate=150.000", http.StatusBadRequest, "150.000 is ambiguous"},
		{"POST tenants/limits?tenant=anonymous&limit=ingestion_rate=1&limit=ingestion_rate=2", http.StatusBadRequest, "is given twice"},
		{"POST policies/alter?policy=p&shards=010", http.StatusBadRequest, "is ambiguous"},
		{"POST policies/create?policy=q&retention=1y6m", http.StatusOK, "not months"},
		{"POST tenants/retention?tenant=anonymous&retention=90m", http.StatusOK, "not months"},
	} {
		method, path, _ := strings.Cut(step.request, " ")
		status, text := n.RequestAdmin(t, method, "/api/v1/admin/"+path, nil)
		require.Equal(t, step.status, status, "%s: %s", step.request, text)
		require.Contains(t, text, step.says, step.request)
	}
}

func TestABackupIsMadeWithADoubtfulKeep(t *testing.T) {
	t.Parallel()
	settings := testserver.Settings(t.TempDir())
	settings.Archive.URL = "file://" + t.TempDir()
	n := startNode(t, settings, testserver.Now)
	status, text := testserver.Retry(t, "a backup", func() (int, string) {
		return n.RequestAdmin(t, http.MethodPost, "/api/v1/admin/backups/create?name=b&keep=90m", nil)
	})
	require.Equal(t, http.StatusOK, status, text)
	require.Contains(t, text, `"backup":"b"`)
	require.Contains(t, text, "keep 90m counts minutes")
}
