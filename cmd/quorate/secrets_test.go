package main

import (
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/testing/testwait"
)

func TestSecretsAreCreatedOnce(t *testing.T) {
	dir := t.TempDir()
	out, err := tool(t, "secrets", "create", "--dir="+dir, "tokens")
	require.NoError(t, err)
	require.Equal(t, dir+"/tokens is created\n", out)
	out, err = tool(t, "secrets", "create", "--dir="+dir, "tokens", "peer-tls")
	require.NoError(t, err)
	require.Equal(t, dir+"/tokens exists, and is unchanged\n"+dir+"/peer-tls is created\n", out)

	for _, args := range [][]string{{"tokens"}, {"--dir=" + dir}, {"--dir=" + dir, "token"}, {"--dir=" + dir, "--kubernetes=quorate", "tokens"}} {
		_, err := tool(t, append([]string{"secrets", "create"}, args...)...)
		require.Equal(t, exitUsage, exitCode(err), "%q: %v", args, err)
	}
}

func TestTheImageRequiresTokensThatSurviveARestart(t *testing.T) {
	file, data := filepath.Join(packaging, "container/quorate.yml"), filepath.Join(t.TempDir(), "data")
	var secret []byte
	for range 2 {
		s := startServer(t, "--config.file="+file, "--data.dir="+data)
		if secret == nil {
			var err error
			secret, err = os.ReadFile(filepath.Join(data, "tokens", "grafana"))
			require.NoError(t, err)
		}
		resp, err := http.Get("http://" + s.address + "/api/v1/labels")
		require.NoError(t, err)
		require.NoError(t, resp.Body.Close())
		require.Equal(t, http.StatusUnauthorized, resp.StatusCode)
		testwait.Until(t, "an answer to the token", func() error {
			_, err := fetch(t.Context(), "http://any:"+string(secret)+"@"+s.address+"/api/v1/labels")
			return err
		})
		require.NoError(t, s.stop())
	}
}

func TestACheckOfTheConfigurationCreatesNoTokens(t *testing.T) {
	t.Chdir(t.TempDir())
	require.NoError(t, os.WriteFile("quorate.yml", []byte("access: {create_tokens: true}"), 0o600))
	_, err := tool(t, "config", "check", "quorate.yml")
	require.NoError(t, err)
	require.NoDirExists(t, "data")
}
