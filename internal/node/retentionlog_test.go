package node

import (
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/testing/testserver"
	"github.com/quorate/quorate/internal/testing/testwait"
)

func TestTheLogNamesTheVersionAndTheRetentionInForce(t *testing.T) {
	t.Parallel()
	settings := testserver.Settings(t.TempDir())
	// start returns a node, and a function that waits for a line of its log and returns the whole log.
	start := func() (*Node, func(line string) string) {
		file, err := os.Create(filepath.Join(t.TempDir(), "log"))
		require.NoError(t, err)
		t.Cleanup(func() { _ = file.Close() })
		n := startNodeWith(t, settings, Options{Logger: slog.New(slog.NewTextHandler(file, nil))})
		return n, func(line string) (log string) {
			testwait.For(t, line, func() bool {
				content, err := os.ReadFile(file.Name())
				require.NoError(t, err)
				log = string(content)
				return strings.Contains(log, line+"\n")
			})
			return log
		}
	}
	const inForce = `msg="retention in force" policy=`

	settings.Buckets.Retention = 90 * day
	n, await := start()
	require.Regexp(t, `^\S+ level=INFO msg=starting version=test\n`, await(inForce+"default retention=90d"))
	n.client().Operate(t, http.MethodPost, "policies/create?policy=year&retention=1y", nil)
	await(inForce + "year retention=1y")
	n.client().Operate(t, http.MethodPost, "policies/alter?policy=year&retention=2y", nil)
	await(inForce + "year retention=2y")
	require.NoError(t, n.Close())

	// Without the setting, the stored retention stays.
	settings.Buckets = testserver.Settings(settings.DataDir).Buckets
	_, await = start()
	lines := regexp.MustCompile(inForce+".*").FindAllString(await(inForce+"year retention=2y"), -1)
	require.Equal(t, []string{inForce + "default retention=90d", inForce + "year retention=2y"}, lines)
}
