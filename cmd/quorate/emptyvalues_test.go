package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// parseWithEmpty parses a command line in which "" is an empty argument.
func parseWithEmpty(line string) error {
	_, err := parse(new(commandLine), strings.Split(strings.ReplaceAll(line, `""`, ""), " "))
	return err
}

func TestAnEmptyValueOpensAndDeletesNothing(t *testing.T) {
	for line, name := range map[string]string{
		`--config.file=`:                               "--config.file",
		`serve --config.file ""`:                       "--config.file",
		`ctl archive give-up "" --yes`:                 "point",
		`ctl archive take-back "" --accept-loss --yes`: "point",
		`ctl sets move 4 9 ""`:                         "node",
	} {
		err := parseWithEmpty(line)
		require.ErrorContains(t, err, name, line)
		require.ErrorContains(t, err, "is empty", line)
		require.Equal(t, exitUsage, exitCode(err), line)
	}
}

func TestAHarmlessEmptyValueIsAccepted(t *testing.T) {
	for _, line := range []string{
		`ctl tokens create a --scopes=read --all-tenants --expires= --certificate=`,
		`ctl archive take-back "" --yes`,
		`ctl meta restore "" --data.dir=d --cluster=c --yes`,
		`ctl policies create p --retention=`,
		`ctl tenants create t --policy=`,
		`ctl nodes ok-to-stop ""`,
		`--cluster.zone= --cluster.join=`,
		`import --state= a`,
	} {
		require.NoError(t, parseWithEmpty(line), line)
	}
}
