package access

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOnlyAValidAndStableFileChangesTheTokens(t *testing.T) {
	b, dir := newBench(t), t.TempDir()
	b.required = true
	content := edited("secret: "+fileSecret, "secret_file: token")
	first, second := fileSecret+"1", fileSecret+"2"
	save(t, dir, "token", first)
	b.File().Use(readTokens(t, dir, content))
	var last FileState
	accepted := func(polls int) (secrets []string) {
		for range polls {
			last = b.File().poll(last)
		}
		for _, s := range []string{first, second, ""} {
			if b.Identify(request("", "Bearer "+s)) == nil {
				secrets = append(secrets, s)
			}
		}
		return secrets
	}

	save(t, dir, "token", second)
	require.Equal(t, []string{first}, accepted(1), "the file may be half-written")
	require.Equal(t, []string{second}, accepted(1))

	for i, damage := range []func(){
		func() { save(t, dir, "token", "") },
		func() { save(t, dir, "tokens.yml", "") },
		func() { save(t, dir, "tokens.yml", first) },
		func() { require.NoError(t, os.Remove(filepath.Join(dir, "tokens.yml"))) },
	} {
		damage()
		require.Equal(t, []string{second}, accepted(5))
		require.Error(t, b.File().State().Err)
		require.Equal(t, i+1, strings.Count(b.log.String(), "the tokens file is invalid"))
	}

	save(t, dir, "token", second)
	save(t, dir, "tokens.yml", content)
	require.Equal(t, []string{second}, accepted(2))
	require.NoError(t, b.File().State().Err)

	save(t, dir, "tokens.yml", "tokens: {}")
	require.Empty(t, accepted(2))
	require.NotContains(t, b.log.String(), "hush")
}

func TestADoubtfulSelectorIsLoggedWhenItComesIntoForce(t *testing.T) {
	b, dir := newBench(t), t.TempDir()
	content := func(selector string) string {
		return "tokens: {guests: {secret: " + fileSecret + ", scopes: [read], all_tenants: true, selectors: ['" + selector + "']}}"
	}
	b.File().Use(readTokens(t, dir, content(`{ns!="vault-.*"}`)))
	require.Contains(t, b.log.String(), "takes no regular expression")
	save(t, dir, "tokens.yml", content(`{ns!~"vault-*"}`))
	var last FileState
	for range 5 {
		last = b.File().poll(last)
	}
	require.Equal(t, 1, strings.Count(b.log.String(), "* only repeats"))
}
