//go:build faults

package e2e

import (
	"bytes"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/klauspost/compress/s2"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/base/waiting"
)

// operatorPairYAML has the external labels of the Prometheus operator, and divides a histogram among the shards of the queue.
const operatorPairYAML = `
global:
  scrape_interval: 15s
  external_labels: {prometheus: monitoring/k8s, prometheus_replica: prometheus-k8s-{{.Replica}}}
scrape_configs:
- job_name: shop
  static_configs: [{targets: ["{{.Shop}}"]}]
remote_write:
- url: http://{{.Quorate}}/api/v1/write
  queue_config: {min_shards: 8}
`

// One request of each server hangs for 50 s, and then each server is killed in turn. It takes ten minutes: make ha-pair.
func TestAPairWithDefaultIntervalsAndTheOperatorsLabelsSurvivesAHangingRequest(t *testing.T) {
	t.Parallel()
	c, target := startCluster(t, 3, "log: {level: warn}\n"), startFastTarget(t)
	c.awaitDeduplication(t)
	var servers []*realPrometheus
	var links []*hangingLink
	for i, replica := range []string{"0", "1"} {
		links = append(links, startHangingLink(t, c.nodes[i].url("")))
		servers = append(servers, newPrometheus(t, prometheusConfig{Template: operatorPairYAML, Quorate: links[i].address, Shop: target, Replica: replica}))
	}
	let(t, 90*time.Second)
	start := time.Now()
	for _, link := range links {
		link.hangOnce(50 * time.Second)
		let(t, 100*time.Second)
		require.True(t, link.hasHung())
	}
	hung := time.Now()
	for _, server := range servers {
		server.kill(t)
		let(t, 90*time.Second)
		server.start(t)
		let(t, time.Minute)
	}
	for at := start; at.Before(time.Now().Add(-30 * time.Second)); at = at.Add(5 * time.Second) {
		ask := func(expression string) float64 {
			value, err := number(t, c.nodes[2].url(""), expression, at)
			require.NoError(t, err, "%s at %v", expression, at.Sub(start))
			return value
		}
		require.InDelta(t, 1, ask(`sum(up)`), 0, at.Sub(start))
		require.InDelta(t, 100, ask(`sum(rate(request_seconds_count[1m]))`), 30, at.Sub(start))
		if at.Before(hung) { // a kill may tear a scrape
			require.LessOrEqual(t, ask(`histogram_quantile(0.99, rate(request_seconds_bucket[1m]))`), 0.1, at.Sub(start))
		}
	}
}

// startFastTarget serves a histogram of about 100 requests a second, none of which takes over 0.1 s.
func startFastTarget(t *testing.T) (address string) {
	t.Helper()
	seconds := prometheus.NewHistogram(prometheus.HistogramOpts{Name: "request_seconds", Help: "Time of a request."})
	registry, random, last := prometheus.NewRegistry(), rand.New(rand.NewPCG(1, 2)), time.Now()
	registry.MustRegister(seconds)
	var mu sync.Mutex
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		for ; time.Since(last) > 0; last = last.Add(time.Duration(random.Int64N(int64(20 * time.Millisecond)))) {
			seconds.Observe(0.09)
		}
		promhttp.HandlerFor(registry, promhttp.HandlerOpts{}).ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	return strings.TrimPrefix(server.URL, "http://")
}

// hangingLink passes requests on to a node. It can hold back one with the bucket +Inf, and its retries.
type hangingLink struct {
	address string

	mu     sync.Mutex
	length time.Duration
	until  time.Time
}

func startHangingLink(t *testing.T, to string) *hangingLink {
	t.Helper()
	node, err := url.Parse(to)
	require.NoError(t, err)
	l, proxy := new(hangingLink), httputil.NewSingleHostReverseProxy(node)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		if plain, _ := s2.Decode(nil, body); bytes.Contains(plain, []byte("+Inf")) {
			if waiting.For(r.Context(), time.Until(l.end())) != nil {
				return
			}
		}
		r.Body = io.NopCloser(bytes.NewReader(body))
		proxy.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	l.address = strings.TrimPrefix(server.URL, "http://")
	return l
}

func (l *hangingLink) hangOnce(length time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.length = length
}

// end returns until when requests hang. The first one after hangOnce begins that time.
func (l *hangingLink) end() time.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.length > 0 {
		l.until, l.length = time.Now().Add(l.length), 0
	}
	return l.until
}

func (l *hangingLink) hasHung() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return !l.until.IsZero()
}
