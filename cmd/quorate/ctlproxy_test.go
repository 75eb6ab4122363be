package main

import (
	"bytes"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
)

// changingCommands has a command for each way in which ctl sends a change.
var changingCommands = []string{
	"retention add --yes --no-preview up:2y", "retention end-grace --yes", "tenants limits a ingestion_rate=5",
	"nodes drain b", "nodes ok-to-stop --wait", "tokens revoke a", "queries cancel 7",
}

func ctlAt(t *testing.T, command string, handler http.HandlerFunc) (printed string, err error) {
	t.Helper()
	server := httptest.NewServer(handler)
	defer server.Close()
	var stdout, stderr bytes.Buffer
	err = run(t.Context(), strings.Fields("ctl --url="+server.URL+" "+command), &stdout, &stderr, exitInTest)
	return stdout.String(), err
}

func TestCtlFailsIfARedirectDropsItsChange(t *testing.T) {
	for _, command := range changingCommands {
		for status, repeats := range map[int]bool{301: false, 302: false, 303: false, 307: true, 308: true} {
			t.Run(fmt.Sprint(command, " ", status), func(t *testing.T) {
				var changed atomic.Bool
				_, err := ctlAt(t, command, func(w http.ResponseWriter, r *http.Request) {
					if !strings.HasPrefix(r.URL.Path, "/node/") {
						http.Redirect(w, r, "/node"+r.URL.RequestURI(), status)
						return
					}
					if r.Method == http.MethodPost {
						changed.Store(true)
					}
					fmt.Fprint(w, `{"status":"success","data":{"ok":true}}`)
				})
				require.Equal(t, repeats, changed.Load())
				if repeats {
					require.NoError(t, err)
				} else {
					require.ErrorContains(t, err, "is not followed")
				}
			})
		}
	}
}

func TestCtlTakesNoOtherPageForASuccess(t *testing.T) {
	for name, page := range map[string]struct {
		status     int
		kind, body string
	}{
		"a login page":         {200, "text/html", "<html>Sign in</html>"},
		"other JSON":           {200, "application/json", `{"status":"ok"}`},
		"an empty object":      {200, "application/json", `{}`},
		"null":                 {200, "application/json", `null`},
		"no content":           {204, "", ""},
		"a gateway's error":    {403, "application/json", `{"message":"forbidden"}`},
		"a success with a 500": {500, "application/json", `{"status":"success","data":{}}`},
	} {
		for _, command := range append([]string{"ready", "status"}, changingCommands...) {
			t.Run(name+" "+command, func(t *testing.T) {
				printed, err := ctlAt(t, command, func(w http.ResponseWriter, _ *http.Request) {
					w.Header().Set("Content-Type", page.kind)
					w.WriteHeader(page.status)
					fmt.Fprint(w, page.body)
				})
				require.ErrorContains(t, err, fmt.Sprint(page.status, " ", http.StatusText(page.status)))
				require.Empty(t, printed)
			})
		}
	}
}
