package main

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/testing/testblocks"
	"github.com/quorate/quorate/internal/transfer/blockmerge"
)

func TestADryRunShowsHolesDamageAndReplicas(t *testing.T) {
	dir := t.TempDir()
	write := func(day int64, replica string) string {
		start := (20_000 + day) * blockmerge.Day
		series := testblocks.Floats([]testblocks.Point{{T: start}, {T: start + blockmerge.Day - 1}}, "__name__", "up")
		return testblocks.Block{External: map[string]string{"cluster": "eu", "replica": replica}, Series: []testblocks.Series{series}}.Write(t, dir)
	}
	write(0, "a")
	write(1, "b")
	write(16, "a")
	damaged := write(17, "a")
	require.NoError(t, os.Remove(filepath.Join(damaged, "chunks", "000001")))
	file := filepath.Join(t.TempDir(), "bucket.yml")
	require.NoError(t, os.WriteFile(file, fmt.Appendf(nil, "type: FILESYSTEM\r\nconfig: {directory: %q}\r\n", dir), 0o600))

	out, err := tool(t, "import", "--dry-run", "--replica-label=replica", file)
	require.NoError(t, err)
	require.Regexp(t, `^plan: {cluster="eu"}: 2024-10-04T00:00:00\S* to 2024-10-21T00:00:00\S*, 3 blocks, .*, about 6 samples
  replicas: {replica="a"}, {replica="b"}
  hole: no blocks from 2024-10-06T00:00:00\S* to 2024-10-20T00:00:00\S* \(2w\)
missing: `+damaged+` .*: it is damaged: the file chunks/000001 is missing
block=`, out)

	out, err = tool(t, "import", "--dry-run", dir)
	require.NoError(t, err)
	require.Contains(t, out, "--replica-label=replica joins them")
}
