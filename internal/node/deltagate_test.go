package node

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/ops/admin"
)

func TestAForkWithDeltasMarksItsTenantAgain(t *testing.T) {
	t.Parallel()
	s := newSite(t, 1)
	settings := s.settings(1)[0]
	n := s.start(settings)[0]
	write(t, n, "acme", s.clock.Now(), "a")
	backUp(t, n, "early")
	older := snapshot(t, n)
	n = s.start(settings)[0]
	now := s.clock.Now().UnixMilli()
	line := fmt.Sprintf(`{"metric":{"__name__":"jobs"},"values":[3],"timestamps":[%d],"start_timestamps":[%d],"deltas":true}`, now, now-1000)
	status, text := n.client().Request(t, http.MethodPost, "/api/v1/import", strings.NewReader(line), "X-Scope-OrgID", "acme")
	require.Equal(t, http.StatusNoContent, status, text)
	backUp(t, n, "late")
	require.NoError(t, n.Close())

	n = s.start(older)[0]
	awaitArchive(t, n, "the fork", func(s admin.ArchiveStatus) bool { return s.Forks > 0 && isCurrent(s) })
	require.Empty(t, takeBack(t, n, ""))
	_, text = n.client().Request(t, http.MethodGet, "/api/v1/export?match[]=jobs", nil, "X-Scope-OrgID", "acme")
	require.JSONEq(t, line, text)
}
