package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// parseWithEmpty parses a command line in which "" is an empty argument, and returns its warnings.
func parseWithEmpty(line string) (warnings string, err error) {
	chosen, err := parse(new(commandLine), strings.Split(strings.ReplaceAll(line, `""`, ""), " "))
	if err != nil {
		return "", err
	}
	var text strings.Builder
	err = warnOfEmpty(&text, chosen)
	return text.String(), err
}

func TestAnEmptyValueOpensAndDeletesNothing(t *testing.T) {
	for line, name := range map[string]string{
		`--config.file=`:                               "--config.file",
		`serve --config.file ""`:                       "--config.file",
		`ctl archive give-up "" --yes`:                 "point",
		`ctl archive take-back "" --accept-loss --yes`: "point",
		`ctl sets move 4 9 ""`:                         "node",
	} {
		_, err := parseWithEmpty(line)
		require.ErrorContains(t, err, name, line)
		require.ErrorContains(t, err, "is empty", line)
		require.Equal(t, exitUsage, exitCode(err), line)
	}
}

func TestAHarmlessEmptyValueGetsAWarning(t *testing.T) {
	for line, name := range map[string]string{
		`ctl tokens create a --scopes=read --all-tenants --expires=`:     "--expires",
		`ctl tokens create a --scopes=read --all-tenants --certificate=`: "--certificate",
		`ctl archive take-back "" --yes`:                                 "point",
		`ctl meta restore "" --data.dir=d --cluster=c --yes`:             "file",
		`ctl policies create p --retention=`:                             "--retention",
		`ctl policies alter p --retention= --replicas=3`:                 "--retention",
		`ctl tenants create t --policy=`:                                 "--policy",
		`ctl tenants move t ""`:                                          "policy",
		`ctl nodes ok-to-stop ""`:                                        "node",
	} {
		warnings, err := parseWithEmpty(line)
		require.NoError(t, err, line)
		require.Regexp(t, `^warning: \W*`+name+`\W* is empty.*\n$`, warnings, line)
	}
	for _, line := range []string{"--cluster.zone= --cluster.join=", "import --state= a", "ctl archive give-up --yes", "ctl nodes ok-to-stop a --delay=0s"} {
		warnings, err := parseWithEmpty(line)
		require.NoError(t, err, line)
		require.Empty(t, warnings, line)
	}
}
