package main

import (
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/testing/testport"
	"github.com/quorate/quorate/internal/testing/testwait"
)

// built is the server that all tests share, since linking it takes seconds.
var built struct {
	once sync.Once
	dir  string
	said []byte
	err  error
}

func TestMain(m *testing.M) {
	testwait.Hurry(2)
	m.Run()
	_ = os.RemoveAll(built.dir) // a temporary directory, or none
}

// serverBinary returns the path of the server: QUORATE_BINARY, or one that it builds.
func serverBinary(t *testing.T) string {
	t.Helper()
	if given := os.Getenv("QUORATE_BINARY"); given != "" {
		return given
	}
	built.once.Do(func() {
		if built.dir, built.err = os.MkdirTemp("", "quorate-"); built.err == nil { //nolint:usetesting // it outlives the test
			built.said, built.err = exec.CommandContext(t.Context(), "go", "build", "-ldflags=-s", "-o", built.dir, "../../cmd/quorate").CombinedOutput()
		}
	})
	require.NoError(t, built.err, "%s", built.said)
	return filepath.Join(built.dir, "quorate")
}

// newServerLab returns a lab with the built server, and two free ports in a row.
func newServerLab(t *testing.T, out *strings.Builder) *lab {
	t.Helper()
	l := &lab{quorate: serverBinary(t), dir: t.TempDir(), out: out}
	free := func() int { return int(netip.MustParseAddrPort(testport.FreeAddress(t)).Port()) }
	for next := free(); next != l.port+1; next = free() {
		l.port = next
	}
	t.Cleanup(l.close) // before another test can get the ports
	return l
}
