package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAnEmptyValueWidensNoCommand(t *testing.T) {
	parseLine := func(line string) error {
		_, err := parse(new(commandLine), strings.Split(strings.ReplaceAll(line, `""`, ""), " "))
		return err
	}
	require.NoError(t, parseLine("ctl policies alter p --retention= --replicas=3"), "the retention stays")
	for line, name := range map[string]string{
		`--config.file=`:         "--config.file",
		`serve --config.file ""`: "--config.file",
		`ctl tokens create a --scopes=read --all-tenants --expires=`:     "--expires",
		`ctl tokens create a --scopes=read --all-tenants --certificate=`: "--certificate",
		`ctl archive give-up "" --yes`:                                   "point",
		`ctl meta restore "" --data.dir=d --cluster=c --yes`:             "file",
		`ctl policies create p --retention=`:                             "--retention",
		`ctl tenants create t --policy=`:                                 "--policy",
		`ctl sets move 4 9 ""`:                                           "node",
		`ctl nodes ok-to-stop ""`:                                        "node",
	} {
		err := parseLine(line)
		require.ErrorContains(t, err, name, line)
		require.ErrorContains(t, err, "is empty", line)
		require.Equal(t, exitUsage, exitCode(err), line)
	}
	for _, line := range []string{"--cluster.zone= --cluster.join=", "import --state= a", "ctl archive give-up --yes", "ctl nodes ok-to-stop a"} {
		require.NoError(t, parseLine(line), line)
	}
}
