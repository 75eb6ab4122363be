package main

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/alecthomas/kong"
	"github.com/stretchr/testify/require"
)

// Nobody runs a scenario whose result is not published, so it would break unnoticed.
func TestEveryScenarioIsNamedBesideItsResults(t *testing.T) {
	page, err := os.ReadFile("../README.md")
	require.NoError(t, err)
	_, results, found := strings.Cut(string(page), "\n## Beside the peers\n")
	require.True(t, found)

	scenarios := kong.Must(&commandLine{}).Model.Children
	require.NotEmpty(t, scenarios)
	for _, s := range scenarios {
		if !regexp.MustCompile("`(make |benchmarks/run-scenarios.sh )?" + s.Name + "[ `]").MatchString(results) {
			t.Errorf("benchmarks/README.md has no result of scenario %s: publish one, or delete the scenario", s.Name)
		}
	}
}
