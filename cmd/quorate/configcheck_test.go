package main

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTheCheckRejectsWhatTheServerRejects(t *testing.T) {
	const (
		rules        = "ruler: {directory: rules}\n"
		tenants      = "multi_tenancy: {tenants_file: tenants.yml}\n"
		byTenant     = "multi_tenancy: {enabled: true, create_tenants: false, tenants_file: tenants.yml}\n"
		experimental = "query: {experimental_functions: true}\n"
		limitk       = "groups: [{name: g, rules: [{record: r, expr: 'limitk(1, up)'}]}]"
		allows       = "{enabled_promql_experimental_functions: [limitk]}"
	)
	numbered := func(n int, format string) string {
		items := make([]string, n)
		for i := range items {
			items[i] = fmt.Sprintf(format, i)
		}
		return strings.Join(items, ", ")
	}
	many := "groups: [" + numbered(600, "{name: g%d, rules: [{record: r, expr: up}]}") + "]"
	type files = map[string]string
	for name, c := range map[string]struct {
		settings     string
		files        files
		fails, warns string
	}{
		"a function that is off":  {rules, files{"rules/a.yml": limitk}, `a.yml: namespace "a.yml": group "g", rule 1`, ""},
		"on by the setting":       {rules + experimental, files{"rules/a.yml": limitk}, "", ""},
		"on for all tenants":      {rules + tenants, files{"rules/a.yml": limitk, "tenants.yml": "limits: " + allows}, "", ""},
		"on for its tenant":       {rules + byTenant, files{"rules/a/a.yml": limitk, "tenants.yml": "tenants: {a: {limits: " + allows + "}}"}, "", ""},
		"on for another tenant":   {rules + byTenant, files{"rules/b/a.yml": limitk, "tenants.yml": "tenants: {b: {}, a: {limits: " + allows + "}}"}, "limitk", ""},
		"off by a limit":          {rules + tenants + experimental, files{"rules/a.yml": limitk, "tenants.yml": "limits: {enabled_promql_experimental_functions: [info]}"}, "limitk", ""},
		"an undeclared tenant":    {rules + byTenant + experimental, files{"rules/b/a.yml": limitk, "tenants.yml": "tenants: {a: {}}"}, "", `tenant "b"`},
		"too many groups":         {rules, files{"rules/a.yml": many, "rules/b.yml": many}, "1001 rule groups", ""},
		"groups of two tenants":   {rules + byTenant, files{"rules/a/a.yml": many, "rules/b/a.yml": many, "tenants.yml": "tenants: {a: {}, b: {}}"}, "", ""},
		"a long name of a group":  {rules, files{"rules/a.yml": "groups: [{name: " + strings.Repeat("g", 513) + ", rules: [{record: r, expr: up}]}]"}, "512 bytes", ""},
		"an Alertmanager's files": {"alerting: {alertmanagers: [{tls_config: {ca_file: none.pem}}]}", nil, "none.pem", ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			require.NoError(t, os.WriteFile("quorate.yml", []byte(c.settings), 0o600))
			for file, content := range c.files {
				require.NoError(t, os.MkdirAll(filepath.Dir(file), 0o700))
				require.NoError(t, os.WriteFile(file, []byte(content), 0o600))
			}
			var stdout, stderr bytes.Buffer
			err := run(t.Context(), []string{"config", "check", "quorate.yml"}, &stdout, &stderr, exitInTest)
			if c.fails == "" {
				require.NoError(t, err)
			} else {
				require.ErrorContains(t, err, c.fails)
			}
			require.Equal(t, c.warns == "", stderr.Len() == 0, stderr.String())
			require.Contains(t, stderr.String(), c.warns)
		})
	}
}
