//go:build moving

package e2e

import (
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// readOnlyBucket is a proxy for MinIO. It counts downloads, and fails the test at a write.
type readOnlyBucket struct {
	address    string
	blockBytes atomic.Int64 // of indexes and chunks
	otherBytes atomic.Int64 // of listings, metas and marks
}

func startReadOnlyBucket(t *testing.T, minio string) *readOnlyBucket {
	t.Helper()
	b := &readOnlyBucket{}
	forward := proxyFor(minio)
	forward.ModifyResponse = func(r *http.Response) error {
		counter := &b.otherBytes
		if isBlockData(r.Request.URL.Path) {
			counter = &b.blockBytes
		}
		r.Body = countedBody{r.Body, counter}
		return nil
	}
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodGet && r.Method != http.MethodHead {
			t.Errorf("the import writes to its source: %s %s", r.Method, r.URL)
			w.WriteHeader(http.StatusForbidden)
			return
		}
		forward.ServeHTTP(w, r)
	}))
	t.Cleanup(proxy.Close)
	b.address = proxy.Listener.Addr().String()
	return b
}

func isBlockData(name string) bool {
	return strings.HasSuffix(name, "/index") || strings.Contains(name, "/chunks/")
}

// proxyFor returns a proxy that does not log the requests of a killed client.
func proxyFor(address string) *httputil.ReverseProxy {
	p := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: address})
	p.ErrorHandler = func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) }
	return p
}

type countedBody struct {
	io.ReadCloser
	bytes *atomic.Int64
}

func (b countedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	b.bytes.Add(int64(n))
	return n, err
}

// checkDownloads compares the downloads with the size of the blocks that an import needs.
func (b *readOnlyBucket) checkDownloads(t *testing.T, neededBytes int64) {
	t.Helper()
	// A kill loses the downloads that are under way. A second download of the needed blocks, or one of
	// the blocks that are not needed, would be far more.
	const maxRatio = 1.1
	ratio := float64(b.blockBytes.Load()) / float64(neededBytes)
	t.Logf("downloaded %d bytes of blocks, %.3f times the %d that are needed, and %d bytes of listings and metas",
		b.blockBytes.Load(), ratio, neededBytes, b.otherBytes.Load())
	assert.LessOrEqual(t, ratio, maxRatio, "each byte is downloaded about once")
}

// killPoint is reached when a tenant has samples in the hour before a time.
type killPoint struct {
	tenant string
	at     time.Time
}

// importKilled runs one import command until it has been killed at each point, and then to its end.
// The source is the text of the file that names the bucket.
func importKilled(t *testing.T, s *server, source string, kills []killPoint, flags ...string) {
	t.Helper()
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "bucket.yml"), []byte(source), 0o600))

	// The proxy withholds the answer that reaches a point, so the import cannot end before its kill.
	var next atomic.Pointer[killPoint]
	reached := make(chan *killPoint)
	forward := proxyFor(s.address)
	forward.ModifyResponse = func(r *http.Response) error {
		ctx, point := r.Request.Context(), next.Load()
		if point == nil {
			return nil
		}
		asked := params("query", "last_over_time(web_connections[1h])", "time", seconds(point.at))
		if _, text := sendAs(ctx, http.MethodGet, s.url("/api/v1/query?"+asked.Encode()), point.tenant, nil); !strings.Contains(text, `"value"`) {
			return nil
		}
		select {
		case reached <- point:
		case <-ctx.Done():
		}
		<-ctx.Done()
		return ctx.Err()
	}
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		// Or an early answer could close the body while it is being forwarded, which cuts the answer off.
		_ = http.NewResponseController(w).EnableFullDuplex() // HTTP/1 supports it
		forward.ServeHTTP(w, r)
	}))
	t.Cleanup(proxy.Close)

	args := append(append([]string{"import", "--url=" + proxy.URL}, flags...), "bucket.yml")
	var used peak
	run := func(point *killPoint) *process {
		next.Store(point)
		p := startProcess(t, "import", dir, s.binary, args...)
		tick := time.NewTicker(20 * time.Millisecond)
		defer tick.Stop()
		for !p.hasExited() {
			used.look(p)
			select {
			case got := <-reached:
				if got == point { // not a request of the run before
					p.kill(t)
				}
			case <-p.exited:
			case <-tick.C:
			}
		}
		return p
	}
	for _, point := range kills {
		require.False(t, run(&point).cmd.ProcessState.Exited(), "the import ends before it has sent %v", point)
	}
	last := run(nil)
	said := strings.TrimSpace(string(last.log(t)))
	t.Logf("the last run says:\n%s", said)
	require.Zero(t, last.cmd.ProcessState.ExitCode())
	assert.Regexp(t, `(?m)^check: `, said)
	assert.Zero(t, field(t, said, "refused"))

	t.Logf("the import took up to %d MiB", used.mebibytes())
	assert.Less(t, used.mebibytes(), 1024)
	checkNoOverlay(t, s)
}

// checkNoOverlay fails if a sample has arrived after the seal of its day.
func checkNoOverlay(t *testing.T, s *server) {
	t.Helper()
	values, err := metricValues(t, s.url(""))
	require.NoError(t, err)
	require.Contains(t, values, "quorate_meta_overlays")
	for _, name := range []string{"quorate_meta_overlays", "quorate_meta_overlay_requests_total"} {
		assert.Zero(t, values[name], name)
	}
}

// buildPeer returns the path of Thanos or Cortex. A first build takes many minutes.
func buildPeer(t *testing.T, name string) string {
	t.Helper()
	if path := os.Getenv("QUORATE_" + strings.ToUpper(name)); path != "" {
		return path
	}
	dir := t.TempDir()
	build(t, "../tools/"+name, "./build.sh", dir)
	return filepath.Join(dir, name)
}
