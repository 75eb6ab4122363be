package store

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTheLastOfARepeatedOptionCounts(t *testing.T) {
	for content, repeats := range map[string]bool{"region: a\nregion: b": true, "config: {region: a, region: b}": true, "region: b": false} {
		file := filepath.Join(t.TempDir(), "bucket.yml")
		require.NoError(t, os.WriteFile(file, []byte(content), 0o600))
		var options struct{ Region string }
		require.NoError(t, readOptions(file, "S3", &options), content)
		require.Equal(t, "b", options.Region, content)
		require.Equal(t, repeats, RepeatsOption(file), content)
	}
}
