package node

import (
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/ops/admin"
	"github.com/quorate/quorate/internal/testing/testserver"
	"github.com/quorate/quorate/internal/testing/testwait"
)

const declaredSecret = "qrt_hush0123456789abcdef"

// mountTokens puts a tokens file below dir by swapping a link, as the kubelet does, and returns its path.
func mountTokens(t *testing.T, dir, content string) string {
	t.Helper()
	version := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(version, "tokens.yml"), []byte(content), 0o600))
	require.NoError(t, os.Symlink(version, filepath.Join(dir, "..data_tmp")))
	require.NoError(t, os.Rename(filepath.Join(dir, "..data_tmp"), filepath.Join(dir, "..data")))
	return filepath.Join(dir, "..data", "tokens.yml")
}

func (n *Node) writeWithToken(t *testing.T, secret string) int {
	t.Helper()
	status, _ := n.client().Request(t, http.MethodPost, "/api/v1/import/prometheus", strings.NewReader("m 1\n"), "Authorization", "Bearer "+secret)
	return status
}

func TestTheTokensFollowAMountedSecret(t *testing.T) {
	t.Parallel()
	s, dir := testserver.Settings(t.TempDir()), t.TempDir()
	s.MultiTenancy.Enabled, s.Access.Required = true, true
	s.Access.TokensFile = mountTokens(t, dir, "tokens: {app: {secret: "+declaredSecret+", scopes: [write], tenants: [acme]}}")
	n := startNode(t, s)
	require.Equal(t, http.StatusNoContent, n.writeWithToken(t, declaredSecret))

	var list []admin.Token
	n.client().Operate(t, http.MethodGet, "tokens", &list)
	require.Equal(t, []admin.Token{{Name: "app", Scopes: []string{"write"}, Tenants: []string{"acme"}, File: s.Access.TokensFile}}, list)
	revoke := func() string {
		_, text := n.client().RequestAdmin(t, http.MethodPost, "/api/v1/admin/tokens/revoke?name=app", nil)
		return text
	}
	require.Contains(t, revoke(), "remove it from that file")
	stored := n.createToken(t, "app", "write", "tenant=acme")
	require.Contains(t, revoke(), "stays valid")
	require.Equal(t, http.StatusUnauthorized, n.writeWithToken(t, stored))

	reported := func() bool {
		_, text := n.client().RequestAdmin(t, http.MethodGet, "/api/v1/admin/problems", nil)
		return strings.Contains(text, "The tokens file of "+s.NodeName+" is not in effect")
	}
	mountTokens(t, dir, "")
	testwait.For(t, "the empty file to be reported", reported)
	require.Equal(t, http.StatusNoContent, n.writeWithToken(t, declaredSecret))
	_, metrics := n.client().Request(t, http.MethodGet, "/metrics", nil, "Authorization", "Bearer "+n.createToken(t, "scraper", "read", "all_tenants=true"))
	require.Contains(t, metrics, "\nquorate_tokens_file_applied 0\n")

	mountTokens(t, dir, "tokens: {}")
	testwait.For(t, "the token to be revoked", func() bool { return n.writeWithToken(t, declaredSecret) == http.StatusUnauthorized })
	testwait.For(t, "the problem to end", func() bool { return !reported() })
}

func TestAnInvalidTokensFileFailsAStartAndAReload(t *testing.T) {
	t.Parallel()
	s, dir := testserver.Settings(t.TempDir()), t.TempDir()
	wanted := s
	wanted.Access = config.Access{Required: true, TokensFile: mountTokens(t, dir, "")}
	_, err := Start(t.Context(), wanted, Options{Registry: prometheus.NewRegistry(), Logger: slog.New(slog.DiscardHandler)})
	require.ErrorContains(t, err, "has no tokens")

	n := startNodeWith(t, s, Options{Live: config.NewLive(s, func() (config.Config, error) { return wanted, nil })})
	_, err = n.Reload()
	require.ErrorContains(t, err, "has no tokens")
	require.Equal(t, http.StatusNoContent, n.writeWithToken(t, ""))

	mountTokens(t, dir, "tokens: {app: {secret: "+declaredSecret+", scopes: [write], all_tenants: true}}")
	_, err = n.Reload()
	require.NoError(t, err)
	require.Equal(t, http.StatusUnauthorized, n.writeWithToken(t, ""))
	require.Equal(t, http.StatusNoContent, n.writeWithToken(t, declaredSecret))
}
