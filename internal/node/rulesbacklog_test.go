package node

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/testing/testserver"
	"github.com/quorate/quorate/internal/testing/testwait"
)

const boilerRules = "name: g\ninterval: 1s\nquery_offset: 0s\nrules: [{alert: NoReadings, expr: absent(celsius)}]"

func waitsForBacklog(t *testing.T, s testserver.Server) bool {
	t.Helper()
	_, text := s.Request(t, http.MethodGet, "/api/v1/rules", nil, "X-Scope-OrgID", "acme")
	return strings.Contains(text, "samples that senders could not deliver")
}

func TestRulesWaitAfterAnOutage(t *testing.T) {
	t.Parallel()
	settings := []config.Config{testserver.Settings(t.TempDir())}
	n := startRulers(t, settings...)[0]
	setRules(t, n.client(), "acme", "n", boilerRules)
	marker := filepath.Join(settings[0].DataDir, "served")
	testwait.Until(t, "the marker", func() error {
		_, err := os.Stat(marker)
		return err
	})
	require.NoError(t, n.Close())
	require.NoError(t, os.Chtimes(marker, time.Time{}, time.Now().Add(-10*time.Minute)))
	server := startNodeAt(t, settings[0], time.Now).client()
	testwait.For(t, "the group to wait", func() bool { return waitsForBacklog(t, server) })
}

func TestRulesWaitWhileWritesAreRejected(t *testing.T) {
	t.Parallel()
	s := testserver.Settings(t.TempDir())
	s.MultiTenancy.Enabled = true
	server := startRulers(t, s)[0].client()
	setRules(t, server, "acme", "n", boilerRules)
	server.Operate(t, http.MethodPost, "tenants/limits?tenant=acme&limit=request_rate=0.001", nil)
	testwait.For(t, "the group to wait", func() bool {
		server.Request(t, http.MethodPost, "/api/v1/import/prometheus", strings.NewReader("celsius 120\n"), "X-Scope-OrgID", "acme")
		return waitsForBacklog(t, server)
	})
}
