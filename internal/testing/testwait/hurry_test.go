package testwait

import (
	"flag"
	"os"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestBenchmarksStayOnTheDisk(t *testing.T) {
	t.Setenv("TMPDIR", "")
	bench := flag.Lookup("test.bench").Value
	before := bench.String()
	t.Cleanup(func() { require.NoError(t, bench.Set(before)) })
	require.NoError(t, bench.Set("."))
	TempInMemory()
	require.Empty(t, os.Getenv("TMPDIR"))
}
