package e2e

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/testing/testwait"
)

// A node is paused during changes. Requests wait in its sockets, so they are the first thing that it
// sees when it goes on. The first pause lasts only as long as one change does.
func TestProtocol8APausedNodeDoesNotAnswerByItsOldMap(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3, killSettings)
	witness := c.metaLeader(t)
	paused := c.other(witness)
	at := time.Now().Add(-72 * time.Hour)
	for _, tenant := range []string{"filtered", "deleted", "revoked"} {
		testwait.Until(t, "a write", func() error {
			req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, witness.url("/api/v1/import/prometheus"),
				strings.NewReader(fmt.Sprintf("m{who=\"ann\"} 1 %d\n", at.UnixMilli())))
			require.NoError(t, err)
			req.Header.Set("X-Scope-OrgID", tenant)
			if status, text := do(t, req); status != http.StatusNoContent {
				return fmt.Errorf("%d %s", status, text)
			}
			return nil
		})
	}
	token := regexp.MustCompile(`qrt_\S+`).FindString(witness.mustCtl(t, "tokens", "create", "reader", "--scopes=read", "--tenant=revoked"))
	query := func(header, value, consistency string) (answer func() string) {
		return sendNow(t, paused.url("/api/v1/query")+"?"+params("query", "m", "time", seconds(at.Add(time.Second)), "consistency", consistency).Encode(), header, value)
	}
	for _, before := range []func() string{
		query("X-Scope-OrgID", "filtered", "strong"), query("X-Scope-OrgID", "deleted", "strong"), query("Authorization", "Bearer "+token, "strong"),
	} {
		require.Contains(t, before(), `"ann"`)
	}

	signal(t, paused, syscall.SIGSTOP)
	witness.mustCtl(t, "retention", "add", "--tenant=filtered", `{who="ann"}:1d`, "--yes")
	answers := []func() string{query("X-Scope-OrgID", "filtered", "strong"), query("X-Scope-OrgID", "filtered", "default")}
	signal(t, paused, syscall.SIGCONT)
	for _, answer := range answers {
		require.Regexp(t, `^200 .*"result":\[\]`, answer())
	}

	signal(t, paused, syscall.SIGSTOP)
	witness.mustCtl(t, "tokens", "revoke", "reader")
	witness.mustCtl(t, "tenants", "delete", "deleted", "--yes")
	revoked, deleted := query("Authorization", "Bearer "+token, "default"), query("X-Scope-OrgID", "deleted", "default")
	signal(t, paused, syscall.SIGCONT)
	require.Regexp(t, `^401 `, revoked())
	require.Regexp(t, `^200 .*"result":\[\]`, deleted())
}

// sendNow returns when a GET is in the server's socket. answer waits for its status and body.
func sendNow(t *testing.T, address, header, value string) (answer func() string) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, address, nil)
	require.NoError(t, err)
	req.Header.Set(header, value)
	conn, err := new(net.Dialer).DialContext(t.Context(), "tcp", req.URL.Host)
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	require.NoError(t, conn.SetDeadline(time.Now().Add(testwait.Deadline)))
	require.NoError(t, req.Write(conn))
	return func() string {
		resp, err := http.ReadResponse(bufio.NewReader(conn), req)
		require.NoError(t, err)
		defer resp.Body.Close()
		body, err := io.ReadAll(resp.Body)
		require.NoError(t, err)
		return fmt.Sprintf("%d %s", resp.StatusCode, body)
	}
}
