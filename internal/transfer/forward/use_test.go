package forward

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTheSelectorOfAForwarder(t *testing.T) {
	const keep = "{action: keep, source_labels: [__name__], regex: 'a|b.*'}"
	const keepJob = "{action: keep, source_labels: [job], regex: x}"
	for rules, want := range map[string]string{
		"":                    `[]`,
		keep + ", " + keepJob: `[__name__=~"a|b.*" job=~"x"]`,
		"{action: drop, source_labels: [__name__], regex: go_.*}":       `[__name__!~"go_.*"]`,
		"{action: keep, source_labels: [__name__, job], regex: a;x}":    `[]`,
		"{target_label: job, replacement: x}, " + keepJob + ", " + keep: `[__name__=~"a|b.*"]`,
		"{action: labeldrop, regex: job}, " + keepJob + ", " + keep:     `[__name__=~"a|b.*"]`,
		"{target_label: __name__, replacement: a}, " + keep:             `[]`,
		keepJob + ", {action: labelmap, regex: 'x(.+)'}, " + keep:       `[job=~"x"]`,
	} {
		target, err := ParseTarget("{url: 'http://mirror/', write_relabel_configs: [" + rules + "]}")
		require.NoError(t, err, rules)
		require.Equal(t, want, fmt.Sprint(selectorOf(target.WriteRelabelConfigs)), rules)
	}
}
