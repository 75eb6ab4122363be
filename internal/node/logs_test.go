package node

import (
	"log/slog"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/ops/admin"
	"github.com/quorate/quorate/internal/testing/testserver"
	"github.com/quorate/quorate/internal/testing/testwait"
)

// startLogged starts a node. logged waits until a line of its log matches a pattern.
func startLogged(t *testing.T, s config.Config) (n *Node, logged func(pattern string)) {
	t.Helper()
	file, err := os.Create(filepath.Join(t.TempDir(), "log"))
	require.NoError(t, err)
	t.Cleanup(func() { file.Close() })
	n = startNodeWith(t, s, Options{Logger: slog.New(slog.NewTextHandler(file, nil))})
	return n, func(pattern string) {
		t.Helper()
		testwait.For(t, "the log to have "+pattern, func() bool {
			text, err := os.ReadFile(file.Name())
			require.NoError(t, err)
			return regexp.MustCompile("(?m)" + pattern).Match(text)
		})
	}
}

func TestTheAuditLogNamesTheTenant(t *testing.T) {
	t.Parallel()
	n, logged := startLogged(t, testserver.Settings(t.TempDir()))
	server := n.client()
	server.Operate(t, http.MethodPost, "tenants/create?tenant=bank", nil)
	logged(`path=/api/v1/admin/tenants/create .* tenant=bank$`)

	token := n.createToken(t, "team", "admin", "tenant=bank")
	server.Request(t, http.MethodDelete, "/config/v1/rules/pages", nil, "Authorization", "Bearer "+token)
	logged(`who="token team" .* path=/config/v1/rules/pages .* tenant=bank$`)

	server.RequestAdmin(t, http.MethodPost, "/api/v1/admin/tsdb/delete_series?match[]=up", nil, "X-Scope-OrgID", "bank")
	logged(`who=nobody .* path=/api/v1/admin/tsdb/delete_series .* tenant=bank$`)

	require.Equal(t, http.StatusNoContent, n.writeWithToken(t, ""))
	server.RequestAdmin(t, http.MethodPost, "/api/v1/admin/tsdb/clean_tombstones", nil)
	logged(`path=/api/v1/admin/tsdb/clean_tombstones .* tenant=anonymous$`)
	server.RequestAdmin(t, http.MethodPost, "/api/v1/admin/forwarders/remove?name=copy", nil, "X-Scope-OrgID", "bank")
	logged(`path=/api/v1/admin/forwarders/remove .* tenant=anonymous$`)
}

func TestQueriesNameTheirSender(t *testing.T) {
	t.Parallel()
	testserver.Allow503(t)
	s := testserver.Settings(t.TempDir())
	s.Query.LogSlowerThan = time.Nanosecond
	n, logged := startLogged(t, s)
	server := n.client()
	server.Operate(t, http.MethodPost, "tenants/create?tenant=shop", nil)
	bearer := "Bearer " + n.createToken(t, "report", "read", "tenant=shop")
	long := "vector(0)" + strings.Repeat(" + sum_over_time(vector(1)[1h:1s])", 400) // it runs until it is cancelled

	for method, cancel := range map[string]string{http.MethodPost: "cluster/queries/cancel?id=", http.MethodDelete: "queries/"} {
		answered := make(chan struct{})
		go func() {
			defer close(answered)
			server.Request(t, http.MethodGet, "/api/v1/query_range?start=0&end=3600&step=2&query="+url.QueryEscape(long), nil, "Authorization", bearer, "User-Agent", "curl/8")
		}()
		var all admin.ClusterQueries
		testwait.For(t, "the query to run", func() bool {
			server.Operate(t, http.MethodGet, "cluster/queries", &all)
			return len(all.Running) > 0
		})
		_, own := server.Request(t, http.MethodGet, "/api/v1/status/active_queries", nil, "Authorization", bearer)
		running := all.Running[0]
		server.RequestAdmin(t, method, "/api/v1/admin/"+cancel+running.ID, nil)
		<-answered

		require.Equal(t, "token report", running.Who)
		require.Regexp(t, `^127\.0\.0\.1:\d+$`, running.Address)
		require.Contains(t, own, `"who":"token report","address":"`+running.Address+`"`)
		logged(`"slow query" .* who="token report" from=` + running.Address + ` client=curl`)
		logged(`method=` + method + ` path=/api/v1/admin/(cluster/)?queries/.* tenant=shop$`)
		server.Operate(t, http.MethodGet, "cluster/queries", &all)
		require.Equal(t, running.Who, all.Ended[0].Who)
		require.Equal(t, running.Address, all.Ended[0].Address)
	}
}
