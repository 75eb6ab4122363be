package limits

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAMisreadValueAppliesWithAWarning(t *testing.T) {
	const rules = "metric_relabel_configs"
	for name, c := range map[string]struct{ limit, written, stored, warning string }{
		"thousands":          {"max_global_series_per_user", "150.000", "150", "150.000 is read as 150:"},
		"octal":              {"max_global_series_per_user", "0100", "64", "0100 is read as 64:"},
		"no comma":           {"drop_labels", "[a b]", `["a b"]`, `"a b" is read as the name of one label`},
		"a semicolon":        {rules, "[{source_labels: [a;b], action: keep}]", `"a;b"`, `"a;b" is read as the name of one label`},
		"an unknown key":     {rules, "[{sourceLabels: [a], action: keep}]", "keep", `rule 1: "sourceLabels" is not a key`},
		"typographic quotes": {rules, "[{source_labels: [a], regex: “prod”, action: keep}]", "“prod”", "“prod” has typographic quotes"},
		"a quoted name":      {"drop_labels", `["a b"]`, `["a b"]`, ""},
		"no value":           {"drop_labels", "", "", ""},
	} {
		t.Run(name, func(t *testing.T) {
			o, err := Parse(c.limit, c.written)
			require.NoError(t, err)
			require.Contains(t, o.Value, c.stored)
			warning := MisreadingOfText(o, c.written)
			require.Contains(t, warning, c.warning)
			require.Equal(t, c.warning == "", warning == "", warning)
		})
	}
}
