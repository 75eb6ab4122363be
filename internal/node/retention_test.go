package node

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/testing/testserver"
	"github.com/quorate/quorate/internal/testing/testwait"
	"github.com/quorate/quorate/metasvc"
)

func TestARestartWithoutTheRetentionKeepsIt(t *testing.T) {
	t.Parallel()
	const year = 365 * 24 * time.Hour
	s := testserver.Settings(t.TempDir())
	s.Buckets.Retention = year
	closeAll(t, []*Node{startNode(t, s)})

	// The other change shows when the settings have been applied.
	s.Buckets = config.Default().Buckets
	s.Buckets.Shards = 3
	n := startNode(t, s)
	policy := func() *metasvc.Policy { return n.meta.Client.Map().PolicyNamed(metasvc.DefaultPolicyName) }
	testwait.For(t, "the settings to be applied", func() bool { return policy().Shards == s.Buckets.Shards })
	if got := policy().Retention; got != year {
		t.Errorf("the retention is %v, want a year", got)
	}
	if _, text := n.client().Request(t, http.MethodGet, "/api/v1/status/runtimeinfo", nil); !strings.Contains(text, `"1y"`) {
		t.Errorf("the status does not show the retention: %s", text)
	}
}
