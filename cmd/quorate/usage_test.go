package main

import (
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/testing/testserver"
)

func TestABareGroupPrintsItsHelp(t *testing.T) {
	for _, group := range []string{"ctl", "ctl -o json", "ctl nodes", "ctl pairs", "archive", "config"} {
		want, _ := tool(t, strings.Fields(group+" --help")...)
		got, err := tool(t, strings.Fields(group)...)
		require.NoError(t, err, group)
		require.Equal(t, want, got)
		require.Equal(t, 1, strings.Count(got, "\nExamples:\n"), got)
	}
}

func TestAWrongCommandLineShowsAValidOne(t *testing.T) {
	for line, want := range map[string]string{
		"status":                              "status (try quorate ctl status)\nCommands: serve, import,",
		"help explode":                        "explode\nCommands: serve, import,",
		"ctl explode":                         "explode\nCommands: status, ready,",
		"ctl tokens explode":                  "explode\nCommands: list, create, revoke\nHelp: quorate ctl tokens --help",
		"ctl nodes drain":                     "\"<node>\"\nExample: quorate ctl nodes drain node-3\nHelp: quorate ctl nodes drain --help",
		"ctl tenants limits ingestion_rate=1": "name a tenant before the limits",
		"ctl recover":                         "Example: quorate ctl recover --lost=node-1,node-2",
		"ctl tokens create a":                 "--scopes=write",
		"ctl tokens create a --scopes=read --expires=": "--expires=90d",
		"ctl --url":                         "--url: the value is missing (for example, --url=http://127.0.0.1:9242)",
		"ctl policies alter a --span --yes": "--span: the value is missing (for example, --span=1d)",
		"ctl metrics list --limit=ten":      `--limit: "ten" is not a whole number (for example, --limit=50)`,
		"ctl nodes ok-to-stop --delay=5":    `"5" (for example, --delay=10s)`,
		"ctl tenants top --by=size":         `"disk","queries" but got "size"`,
		"import x --tenant-id=acme":         `"acme" is not a whole number (for example, --tenant-id=1)`,
		"import x --match=job=node":         `--match='{job="node"}'`,
		"--http.listen=here":                "--http.listen=127.0.0.1:8240",
	} {
		_, err := tool(t, strings.Fields(line)...)
		require.ErrorContains(t, err, want, line)
		require.Equal(t, exitUsage, exitCode(err), line)
	}
	_, err := tool(t, "verify", t.TempDir())
	require.NotContains(t, err.Error(), "Example", "the command line is right")
}

func TestTheRetentionFlagsOfOtherProgramsLeadToOurs(t *testing.T) {
	const advice = "; set the retention with --buckets.retention, as in --buckets.retention=90d"
	for line, want := range map[string]string{
		"--retention=90d":                       "unknown flag --retention" + advice,
		"serve --log.level=warn --retention 1y": "unknown flag --retention" + advice,
		"--storage.tsdb.retention.time=90d":     "unknown flag --storage.tsdb.retention.time" + advice,
		"-retentionPeriod=3":                    "unknown flag -retentionPeriod" + advice,

		// These are no command lines of a server.
		"ctl policies alter a --retention=1y --x": "unknown flag --x",
		"policies alter a --retention=1y":         "try quorate ctl policies",
	} {
		t.Run(line, func(t *testing.T) {
			_, err := tool(t, strings.Fields(line)...)
			require.ErrorContains(t, err, want)
			require.Equal(t, exitUsage, exitCode(err))
		})
	}
}

func TestANodeSaysWhichValueWouldBeValid(t *testing.T) {
	t.Parallel()
	m := startMembers(t, testserver.Settings(t.TempDir()))[0]
	for _, example := range examplesOf(rootCommand(t)) { // only a node checks the values of these
		if regexp.MustCompile(`(tenants|policies|tokens) create|tenants (limits|retention)|alter year`).MatchString(example) {
			m.succeeds(t, strings.Join(argumentsOf(example)[1:], " "))
		}
	}
	for command, want := range map[string]string{
		"nodes drain x":                        `"x"; quorate ctl nodes list shows the names`,
		"recover --lost=x":                     "ctl nodes list",
		"recover --set=x":                      "such as 12",
		"sets describe 999":                    "ctl sets list",
		"sets remove 1 999":                    "ctl sets list",
		"sets repair 1 999":                    "@node-1",
		"buckets describe 999":                 "ctl buckets list",
		"buckets seal 1":                       "not its number: for bucket 1, give 20",
		"buckets seal 999":                     `"999" is read as a time`,
		"buckets seal x":                       "such as 2026-12-21",
		"tenants describe x":                   "ctl tenants list",
		"tenants move acme x":                  "such as default",
		"tenants retention acme x":             "such as 30s",
		"tenants limits acme ingestion_rate=x": `"x" is not a number such as 1000`,
		"tenants limits acme drop_labels={":    "such as [pod, instance]",
		"tenants limits acme max_estimated_memory_consumption_per_query=1GB": "such as 1000000, without a unit",
		"policies alter year":                      "--retention=90d",
		"policies alter year --retention=-5h":      "such as 30d",
		"policies alter year --span=1h":            "they would be 4h and 1h",
		"retention add {a=b}:7d --tenant=acme":     `'{env="dev"}:7d'`,
		"metrics describe x --tenant=acme":         "ctl metrics list",
		"tokens revoke x":                          "ctl tokens list",
		"queries cancel x":                         "ctl queries list",
		"forwarders remove x --tenant=acme":        "ctl forwarders list",
		"forwarders set x /dev/null --tenant=acme": "url: https://",
	} {
		t.Run(command, func(t *testing.T) { m.answers(t, command, exitFailed, want) })
	}
}
