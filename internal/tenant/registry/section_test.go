package registry

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestALimitIsRejectedWithItsLineInEachSection(t *testing.T) {
	for limit, want := range map[string]string{
		"ingestion_rate: 150.000":          ":4: .*150.000 is ambiguous",
		"max_global_series_per_user: 0100": ":4: .*0100 is ambiguous",
		"max_series: 5":                    `:4: .*"max_series" is not a limit`,
		"compactor_retention: 1y":          `:4: .*"compactor_retention" is not a limit`,
		"metric_relabeling_enabled: false": ":4: .*cannot be turned off",
		"limits_per_label_set: many":       ":4: .*is not a list",
		"drop_labels:\n- a\n- b c":         ":6: .*the name of one label",

		"blocked_queries:\n- pattern: up\n- reason: slow\n  patern: down":      `:7: .*entry 2: "patern" is not a key`,
		"blocked_queries:\n- pattern: up\n- {pattern: '(', regex: true}":       ":6: .*entry 2: pattern",
		"limits_per_label_set:\n- selector: up\n  limits: {max_serie: 1}":      `:6: .*"max_serie" is not a key`,
		"limits_per_label_set:\n- {selector: up, limits: {max_series: 1.000}}": ":5: .*max_series is 1.000",
		"metric_relabel_configs:\n- action: drop\n  regexp: go_.*":             `:6: .*rule 1: "regexp" is not a key`,
		"metric_relabel_configs:\n- regex: a\n  action: drop\n  regex: b":      ":7: .*the key is set twice, first on line 5",
		"metric_relabel_configs:\n- action: keep\n  regex: “a”":                ":6: .*typographic quotes",
	} {
		for _, section := range []string{"\n\nlimits:", "\noverrides:\n a:", "tenants:\n a:\n  limits:"} {
			content := section + strings.ReplaceAll("\n"+limit, "\n", "\n   ")
			_, err := ParseFile("tenants.yml", []byte(content))
			require.Error(t, err, content)
			require.Regexp(t, "^tenants.yml"+want, err.Error(), content)
		}
	}
}
