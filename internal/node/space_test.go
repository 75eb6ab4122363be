package node

import (
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/ops/admin"
	"github.com/quorate/quorate/internal/testing/testserver"
	"github.com/quorate/quorate/internal/testing/testwait"
)

// A node whose disk is full answers writes with 503, when to come back, and the
// reason, goes on answering queries, and takes writes again when there is space.
func TestAFullDiskRefusesWritesUntilThereIsSpace(t *testing.T) {
	t.Parallel()
	var free atomic.Int64
	free.Store(int64(config.GiB) * 10)
	s := testserver.Settings(t.TempDir())
	n := startNodeWith(t, s, Options{Free: func(string) (int64, error) { return free.Load(), nil }})
	now := testserver.Now()
	n.client().WriteJobs(t, now, 1)

	free.Store(int64(config.MiB) * 300)
	var text string
	testwait.For(t, "writes to be refused", func() bool {
		var status int
		status, text = n.client().Write(t, "", metricM, sampleAt(now.Add(time.Second)))
		return status == http.StatusServiceUnavailable
	})
	for _, want := range []string{s.DataDir, "314572800 bytes free", "storage.full_space_bytes"} {
		if !strings.Contains(text, want) {
			t.Errorf("the refusal %q does not say %q", text, want)
		}
	}
	if got := n.client().Query(t, "", "count({__name__!=''})", now.UnixMilli()); len(got) != 1 {
		t.Errorf("a query on a full disk found %v", got)
	}
	var nodes []admin.Node
	testwait.For(t, "the node to be listed as full", func() bool {
		n.client().Operate(t, http.MethodGet, "nodes", &nodes)
		return len(nodes) == 1 && nodes[0].Space == "full" && nodes[0].FreeBytes == 300<<20
	})
	free.Store(int64(config.GiB) * 10)
	testwait.For(t, "writes to be taken again", func() bool {
		status, _ := n.client().Write(t, "", metricM, sampleAt(now.Add(time.Second)))
		return status == http.StatusNoContent
	})
}
