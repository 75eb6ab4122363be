package config

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAValueWithTwoReadingsIsRejectedWithItsLine(t *testing.T) {
	for content, want := range map[string]string{
		"data_dir: /data/${POD}":                        ":1: data_dir: has a variable, which is not expanded without --config.expand-env",
		"buckets:\n  retention: ${R}":                   ":2: buckets.retention: has a variable",
		"data_dir: “/data”":                             ":1: has typographic quotes",
		"data_dir: >\n  /data\n":                        ":1: data_dir: has a line break",
		"otlp: {promote_resource_attributes: [a, ‘b’]}": ":1: has typographic quotes",
		"query:\n  max_samples: 0100000":                `:2: query.max_samples: "0100000" is ambiguous`,
		"query:\n  max_samples: 100.000":                `:2: query.max_samples: "100.000" is ambiguous`,
		"archive:\n  cache_bytes: 20.000MB":             `:2: archive.cache_bytes: "20.000MB" is ambiguous`,
		"buckets:\n  retention: 87.600h":                `:2: buckets.retention: "87.600h" is ambiguous`,

		"alerting:\n alertmanagers:\n - basic_auth: {password: '${A}'}":                           ":3: alerting: has a variable",
		"alerting:\n alert_relabel_configs:\n - {action: hashmod, target_label: a, modulus: 010}": ":3: alerting: modulus is ambiguous",
	} {
		_, err := Load(write(t, content))
		require.ErrorContains(t, err, want, content)
	}
	_, err := Load(write(t, "alerting:\n alert_relabel_configs:\n - {target_label: b, replacement: '${a}'}\nquery:\n timeout: >\n  1.5s\n"))
	require.NoError(t, err)
}
