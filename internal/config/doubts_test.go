package config

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAValueThatIsHardlyMeantIsReadWithADoubt(t *testing.T) {
	for content, want := range map[string]string{
		"data_dir: /data/${POD}":                        ":1: data_dir: has a variable",
		"data_dir: “/data”":                             ":1: data_dir: has typographic quotes",
		"data_dir: >\n  /data\n":                        ":1: data_dir: has a line break",
		"otlp: {promote_resource_attributes: [a, ‘b’]}": "has typographic quotes",

		"alerting:\n alertmanagers:\n - basic_auth: {password: '${A}'}\n alert_relabel_configs:\n - {target_label: b, replacement: '${a}'}": ":3: alerting: has a variable",
	} {
		c, err := Load(write(t, content))
		require.NoError(t, err, content)
		require.Len(t, c.Doubts(), 1, content)
		require.Contains(t, c.Doubts()[0], want)
	}
	_, err := Load(write(t, "buckets:\n  retention: ${R}"))
	require.ErrorContains(t, err, "without --config.expand-env")
}

func TestARepeatedOptionOfAStoreGetsAWarning(t *testing.T) {
	c, err := Load("", Override{"--archive.options-file", "archive.options_file", write(t, "region: a\nregion: b")})
	require.NoError(t, err)
	require.Len(t, c.Doubts(), 1)
	require.Contains(t, c.Doubts()[0], "sets a field twice")
}
