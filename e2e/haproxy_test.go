package e2e

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorate/quorate/internal/base/waiting"
	"github.com/quorate/quorate/internal/testing/testport"
	"github.com/quorate/quorate/internal/testing/testwait"
)

// The nodes and HAProxy have the configuration of the manual. No client retries.
func TestARollingRestartBehindHAProxyFailsNoRequest(t *testing.T) {
	c := startCluster(t, 3, balancerExample(t, "yaml"))
	base := startHAProxy(t, c)

	ctx, cancel := context.WithCancel(t.Context())
	var clients sync.WaitGroup
	defer clients.Wait()
	defer cancel()
	var rounds atomic.Int64
	for client := range 4 {
		clients.Go(func() {
			for waiting.For(ctx, 20*time.Millisecond) == nil {
				writeAndReadBack(t, base, fmt.Sprintf("client_%d", client))
				rounds.Add(1)
			}
		})
	}
	for _, s := range c.nodes {
		mustRun(t, s.dir, s.binary, "ctl", "nodes", "ok-to-stop", "--wait", "--url=http://"+s.admin)
		if code, _ := s.terminate(t); code != 0 {
			t.Fatalf("%s exited with code %d", s.name(), code)
		}
		s.start(t)
		c.awaitReady(t, s)
	}
	for _, s := range c.nodes {
		testwait.Until(t, "HAProxy to send queries to "+s.name(), every(200*time.Millisecond, func() error {
			_, err := s.metric(t, `quorate_query_requests_total{code="200",endpoint="query"}`)
			return err
		}))
	}
	t.Logf("%d writes and as many queries", rounds.Load())
}

// writeAndReadBack writes a sample, and expects it in the next query.
func writeAndReadBack(t *testing.T, base, metric string) {
	t.Helper()
	now := time.Now()
	status, text := sendAs(t.Context(), http.MethodPost, base+"/api/v1/write", "", write1(t, sample1(now, "__name__", metric)))
	if status != http.StatusNoContent {
		t.Errorf("the write at %v got %d %s", now, status, text)
		return
	}
	query := params("query", metric+"[10ms]", "time", seconds(now))
	status, text = sendAs(t.Context(), http.MethodGet, base+"/api/v1/query?"+query.Encode(), "", nil)
	if status != http.StatusOK || !strings.Contains(text, metric) {
		t.Errorf("the query at %v got %d %s", now, status, text)
	}
}

// startHAProxy puts the manual's HAProxy before a cluster of three, and returns its URL.
func startHAProxy(t *testing.T, c *cluster) string {
	t.Helper()
	address := testport.FreeAddress(t)
	config := strings.Replace(balancerExample(t, "haproxy"), "bind :9240", "bind "+address, 1)
	for i, s := range c.nodes {
		config = strings.Replace(config, fmt.Sprintf("10.0.0.%d:9240", i+1), s.address, 1)
	}
	if strings.Contains(config, ":9240") {
		t.Fatalf("the example has an address that this test does not replace:\n%s", config)
	}
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "haproxy.cfg"), []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	// Without -n, HAProxy sizes its tables by the limit of open files, which is huge in some containers.
	haproxy := startProcess(t, "haproxy", dir, "haproxy", "-db", "-n", "100", "-f", "haproxy.cfg")
	haproxy.waitReady(t, "http://"+address+"/-/ready")
	return "http://" + address
}

// balancerExample returns a block of code from the manual's section on load balancers.
func balancerExample(t *testing.T, language string) string {
	t.Helper()
	page, err := os.ReadFile("../docs/operations.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(page), "## Behind a load balancer")
	_, block, found := strings.Cut(section, "```"+language+"\n")
	if !found {
		t.Fatalf("docs/operations.md has no example of %s for load balancers", language)
	}
	block, _, _ = strings.Cut(block, "```")
	return block
}
