package main

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestCommandsReadATokenFromAFileOrTheEnvironment(t *testing.T) {
	const ofFile, ofVariable = "qrt_hush0123456789abcdef", "qrt_hushabcdef0123456789"
	dir := t.TempDir()
	file, samples := filepath.Join(dir, "token"), filepath.Join(dir, "samples.txt")
	require.NoError(t, os.WriteFile(file, []byte(ofFile+"\r\n"), 0o600))
	require.NoError(t, os.WriteFile(samples, []byte("m 1 1795219200\n# EOF\n"), 0o600))
	for _, c := range []struct{ command, token, tokenFile, sends, says string }{
		{command: "ctl status --url=HOST", says: "reads a token from --token-file"},
		{command: "ctl status --url=HOST", token: ofVariable + "\n", sends: "Bearer " + ofVariable},
		{command: "ctl ready --url=HOST", tokenFile: file, sends: "Bearer " + ofFile},
		{command: "ctl --token-file=FILE status --url=HOST", token: ofVariable, sends: "Bearer " + ofFile},
		{command: "ctl status --url=a:b@HOST", token: ofVariable, sends: "Basic YTpi"},
		{command: "export --url=HOST --token-file=FILE --from=1 --to=2 --output=" + t.TempDir(), sends: "Bearer " + ofFile},
		{command: "import --url=HOST --state= " + samples, token: ofVariable, sends: "Bearer " + ofVariable},
		{command: "import --url=HOST --state= http://HOST/source", token: ofVariable, says: "look for the oldest sample"},
		{command: "ctl status --url=a:b@HOST --token-file=FILE", says: "give either"},
		{command: "ctl status --url=HOST", token: ofVariable, tokenFile: file, says: "set either"},
		{command: "ctl status --url=HOST", token: `"` + ofVariable + `"`, says: "QUORATE_TOKEN: the secret must begin"},
		{command: "ctl status --url=HOST --token-file=" + ofFile, says: "--token-file: no such file"},
	} {
		t.Setenv(tokenVariable, c.token)
		t.Setenv(tokenFileVariable, c.tokenFile)
		var sent string
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			sent = r.Header.Get("Authorization")
			http.Error(w, `{"status":"error","error":"unknown sender"}`, http.StatusUnauthorized)
		}))
		out, err := tool(t, strings.Fields(strings.NewReplacer("HOST", server.Listener.Addr().String(), "FILE", file).Replace(c.command))...)
		server.Close()
		require.ErrorContains(t, err, c.says, c.command)
		require.Equal(t, c.sends, sent, c.command)
		require.NotContains(t, out+err.Error(), "hush")
	}
}
