//go:build !skipslow

package main

import (
	"io"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/alecthomas/kong"
	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/node"
	"github.com/quorate/quorate/internal/tenant/access"
	"github.com/quorate/quorate/internal/tenant/limits"
	"github.com/quorate/quorate/internal/tenant/registry"
	"github.com/quorate/quorate/internal/testing/testcerts"
)

const releasedSurface = "../../internal/testing/released/testdata/surface"

// Each example in manual.txt begins with a line of exampleMark, its kind and its page.
const (
	exampleMark = "=== "

	kindCommand  = "command"
	kindSettings = "settings"
	kindTenants  = "tenants"
	kindTokens   = "tokens"
	kindRules    = "rules"
	kindBucket   = "bucket"
)

// internal/testing/released says how a release is added.
func TestTheExamplesOfTheReleasedManualAreAccepted(t *testing.T) {
	if *manualToRecord != "" {
		recordManual(t, *manualToRecord)
	}
	text, err := os.ReadFile(releasedSurface + "/manual.txt")
	require.NoError(t, err)
	for _, kind := range []string{kindCommand, kindSettings, kindTenants} {
		require.Contains(t, string(text), exampleMark+kind)
	}
	enterReadersDirectory(t)
	for _, example := range strings.Split("\n"+string(text), "\n"+exampleMark)[1:] {
		title, content, _ := strings.Cut(example, "\n")
		t.Run(title, func(t *testing.T) {
			require.NoError(t, loadExample(t, strings.Fields(title)[0], content), content)
		})
	}
}

// enterReadersDirectory changes to a directory with the files that the examples expect.
func enterReadersDirectory(t *testing.T) {
	t.Helper()
	t.Chdir(t.TempDir())
	files := map[string]string{"web.yml": "basic_auth_users: {a: $2a$04$" + strings.Repeat("a", 53) + "}"}
	for _, name := range []string{"admin.token", "grafana.token", "prometheus.token", "grafana", "prometheus", "token"} {
		files[name] = "qrt_" + strings.Repeat(name, 4)
	}
	for name, content := range files {
		require.NoError(t, os.WriteFile(name, []byte(content), 0o600))
	}
	require.NoError(t, os.Mkdir("rules", 0o700))
	ca := testcerts.NewCA(t)
	testcerts.WriteCertificates(t, "ca.pem", ca)
	ca.Issue(t, "me").Write(t, "me.pem", "me.key")
}

// loadExample reads an example as quorate does, and starts nothing.
func loadExample(t *testing.T, kind, content string) (err error) {
	t.Helper()
	content = strings.NewReplacer("/etc/quorate/", "", `"$archive"`, "file:///archive").Replace(content)
	if kind == kindCommand {
		return parseExample(content)
	}
	file, settings := "example.yml", config.Default()
	if kind == kindRules {
		file, settings.Ruler.Directory = "rules/example.yml", "rules"
	}
	require.NoError(t, os.WriteFile(file, []byte(content), 0o600))
	switch kind {
	case kindSettings:
		_, err = config.Load(file)
	case kindTenants:
		_, err = registry.ReadFile(file)
	case kindTokens:
		_, err = access.ReadFile(file)
	case kindRules:
		_, err = node.CheckRuleFiles(t.Context(), &settings, registry.File{})
	case kindBucket:
		settings.Archive.URL, settings.Archive.OptionsFile = "s3://metrics/quorate", file
		err = node.CheckStores(&settings)
	default:
		t.Fatalf("unknown kind %q", kind)
	}
	return err
}

// parseExample parses a command line, and the settings or limits in it.
func parseExample(text string) error {
	var line commandLine
	printed := false // the help or the version
	_, err := parse(&line, shellWords(text)[1:], kong.Writers(io.Discard, io.Discard), kong.Exit(func(int) { printed = true }))
	if printed {
		return nil
	}
	if err != nil {
		return err
	}
	for _, value := range line.Ctl.Tenants.Limits.Values {
		if name, written, isLimit := strings.Cut(value, "="); isLimit {
			if _, err := limits.Parse(name, written); err != nil {
				return err
			}
		}
	}
	_, err = config.Load("", line.Serve.overrides()...)
	return err
}

var (
	shellWord   = regexp.MustCompile(`(?:'[^']*'|"[^"]*"|[^\s'"])+`)
	shellQuoted = regexp.MustCompile(`'([^']*)'|"([^"]*)"`)
	// shellEnd matches a word that begins a comment, a redirection or the next command.
	shellEnd = regexp.MustCompile(`^(?:[#|&<>]|2>)`)
)

// shellWords splits the first command of a line as a shell does.
func shellWords(line string) (words []string) {
	for _, word := range shellWord.FindAllString(line, -1) {
		if shellEnd.MatchString(word) {
			break
		}
		words = append(words, shellQuoted.ReplaceAllString(word, "$1$2"))
	}
	return words
}
