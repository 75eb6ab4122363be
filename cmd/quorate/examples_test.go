package main

import (
	"os"
	"strings"
	"testing"

	"github.com/alecthomas/kong"
	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/testing/testcerts"
)

func rootCommand(t *testing.T) *kong.Node {
	t.Helper()
	parser, err := newParser(new(commandLine))
	require.NoError(t, err)
	return parser.Model.Node
}

// argumentsOf splits an example as a shell does. No example has a space in quotes.
func argumentsOf(example string) []string {
	return strings.Fields(strings.ReplaceAll(example, "'", ""))[1:]
}

// The test is not parallel: it builds a parser for each example, which would starve the cluster of another test.
func TestEveryCommandAndFlagHasAnExample(t *testing.T) {
	for _, command := range rootCommand(t).Leaves(true) {
		lines := examplesOf(command)
		require.NotEmpty(t, lines, "add an example of %q to examples.go", command.FullPath())
		help, err := tool(t, argumentsOf(command.FullPath()+" --help")...)
		require.NoError(t, err)
		require.Contains(t, help, "\nExamples:\n  "+lines[0]+"\n")
		for _, flag := range command.Flags {
			if !flag.IsBool() && flagExample(command, flag) == "" {
				t.Errorf("add an example of %q with --%s to examples.go", command.FullPath(), flag.Name)
			}
		}
	}
}

func TestEveryExampleIsParsed(t *testing.T) {
	t.Chdir(t.TempDir())
	require.NoError(t, os.WriteFile("admin.token", []byte("qrt_"+strings.Repeat("a1", 20)), 0o600))
	ca := testcerts.NewCA(t)
	testcerts.WriteCertificates(t, "ca.pem", ca)
	ca.Issue(t, "me").Write(t, "me.pem", "me.key")
	for example := range strings.SplitSeq(examples, "\n") {
		if example == "" {
			continue
		}
		require.Regexp(t, `^quorate ([\w ./:=,-]|'[^' ]+')+$`, example, "a shell must take it as it is")
		require.NotContains(t, example, "--yes")
		var line commandLine
		chosen, err := parse(&line, argumentsOf(example))
		require.NoError(t, err, example)
		require.Contains(t, examplesOf(chosen.Selected()), example)
		if line.Serve.ConfigFile == "" {
			_, err = config.Load("", line.Serve.overrides()...)
			require.NoError(t, err, example)
		}
	}
}
