package node

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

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

func TestARestartWithADoubtfulRetentionKeepsTheStoredOne(t *testing.T) {
	t.Parallel()
	base := testserver.Settings(t.TempDir())
	start := func(retention string, shards int) (*Node, time.Duration) {
		s, err := config.Load("", config.Override{Setting: "buckets.retention", Value: retention})
		require.NoError(t, err)
		s.DataDir, s.HTTP, s.Admin, s.Peer, s.Storage, s.Raft = base.DataDir, base.HTTP, base.Admin, base.Peer, base.Storage, base.Raft
		s.Buckets.Shards = shards
		n := startNode(t, s)
		policy := func() *metasvc.Policy { return n.meta.Client.Map().PolicyNamed(metasvc.DefaultPolicyName) }
		testwait.For(t, "the settings to be applied", func() bool { return policy().Shards == shards })
		return n, policy().Retention
	}
	n, _ := start("2y", 1)
	closeAll(t, []*Node{n})

	n, retention := start("1y6m", 2)
	require.Equal(t, 730*day, retention)
	require.True(t, n.meta.Declared.Declaration().Invalid, "a cluster follows no such settings, and drops nothing")
	require.Contains(t, n.meta.Declared.Report().Withheld, "8760h6m")
	closeAll(t, []*Node{n})

	_, retention = start("8760h6m", 1)
	require.Equal(t, 365*day+6*time.Minute, retention)
}
