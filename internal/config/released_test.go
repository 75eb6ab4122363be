package config

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// internal/testing/released says how the list is made.
func TestEveryReleasedSettingTakesItsValues(t *testing.T) {
	const file = "../testing/released/testdata/surface/settings.txt"
	text, err := os.ReadFile(file)
	require.NoError(t, err)
	for line := range strings.Lines(string(text)) {
		word := strings.Split(strings.TrimSuffix(line, "\n"), "\t")
		for _, value := range word[1:] {
			l := newLoader()
			l.set(file, word[0], value)
			for _, err := range l.errs {
				t.Error(err)
			}
		}
	}
}
