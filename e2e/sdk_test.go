//go:build clients

package e2e

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"go.opentelemetry.io/collector/pdata/pmetric/pmetricotlp"
	"go.opentelemetry.io/otel/exporters/otlp/otlpmetric/otlpmetrichttp"
	"go.opentelemetry.io/otel/metric"
	sdk "go.opentelemetry.io/otel/sdk/metric"

	"github.com/quorate/quorate/internal/testing/testwait"
)

func TestAnSDKNeedsOnlyTheEndpoint(t *testing.T) {
	s := startServer(t, "")
	t.Setenv("OTEL_EXPORTER_OTLP_ENDPOINT", s.url(""))
	p := newProgram(t)
	p.work(t, 3)
	for _, q := range []string{"orders_total", "price_count", "histogram_count(weight)"} {
		if got, err := number(t, s.url(""), q, time.Now().Add(time.Second)); err != nil || got != float64(len(p.values)) {
			t.Errorf("%s is %v, %v; the program counted %d", q, got, err, len(p.values))
		}
	}
}

// deltaCollectorYAML has the default queue, whose consumers overtake each other.
const deltaCollectorYAML = `
receivers: {otlp: {protocols: {http: {endpoint: %q}}}}
exporters:
  otlphttp: {endpoint: %q, retry_on_failure: {initial_interval: 100ms, max_interval: 1s}}
service:
  telemetry: {metrics: {level: none}}
  pipelines:
    metrics: {receivers: [otlp], exporters: [otlphttp]}
`

// Each node is killed once, so the leaders of all sets are.
func TestDeltasOfAnSDKThroughACollectorAreCountedExactly(t *testing.T) {
	c := startCluster(t, 3, "")
	proxy := &repeatingProxy{t: t, nodes: c.nodes, random: rand.New(rand.NewPCG(1, 2))}
	front := httptest.NewServer(proxy)
	t.Cleanup(front.Close)
	t.Setenv("OTEL_EXPORTER_OTLP_ENDPOINT", startCollector(t, deltaCollectorYAML, front.URL))
	t.Setenv("OTEL_EXPORTER_OTLP_METRICS_TEMPORALITY_PREFERENCE", "delta")
	p := newProgram(t)
	check := func() {
		for _, s := range c.nodes {
			if !s.hasExited() {
				testwait.Until(t, "the program's counts on "+s.name(), every(200*time.Millisecond, func() error { return p.compare(t, s) }))
			}
		}
	}
	for _, victim := range c.nodes {
		p.work(t, inForm(15, 200))
		victim.kill(t)
		p.work(t, inForm(15, 200))
		check()
		victim.start(t)
		c.awaitWhole(t)
		check()
	}
	requests := proxy.replayAll()
	check()
	c.awaitEqualReplicas(t, 3)
	t.Logf("%d orders in %d exports, which the collector sent in %d requests; each was replayed", len(p.values), p.exports, requests)
}

// program measures orders with OpenTelemetry's SDK, and keeps its own record.
type program struct {
	provider      *sdk.MeterProvider
	orders        metric.Int64Counter
	price, weight metric.Float64Histogram // with explicit and with exponential buckets
	random        *rand.Rand

	values  []float64 // whole numbers, so that sums are exact
	exports int
}

// newProgram returns a program whose exporter is configured by the environment alone.
func newProgram(t *testing.T) *program {
	t.Helper()
	exporter, err := otlpmetrichttp.New(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	p := &program{random: rand.New(rand.NewPCG(3, 4)), provider: sdk.NewMeterProvider(
		sdk.WithReader(sdk.NewPeriodicReader(exporter, sdk.WithInterval(24*time.Hour))), // work exports
		sdk.WithView(sdk.NewView(sdk.Instrument{Name: "weight"}, sdk.Stream{Aggregation: sdk.AggregationBase2ExponentialHistogram{MaxSize: 160, MaxScale: 20}})),
	)}
	t.Cleanup(func() { _ = p.provider.Shutdown(t.Context()) }) // the context has ended, so it exports nothing more
	meter := p.provider.Meter("shop")
	var errs [3]error
	p.orders, errs[0] = meter.Int64Counter("orders")
	p.price, errs[1] = meter.Float64Histogram("price", metric.WithExplicitBucketBoundaries(100, 600))
	p.weight, errs[2] = meter.Float64Histogram("weight")
	if err := errors.Join(errs[:]...); err != nil {
		t.Fatal(err)
	}
	return p
}

// work takes orders for some intervals, and exports after each. An interval without orders has no deltas.
func (p *program) work(t *testing.T, intervals int) {
	t.Helper()
	for range intervals {
		for range []int{5, 5, 0, 1, 30, 12, 13}[p.exports%7] {
			v := float64(1 + p.random.IntN(1000))
			p.orders.Add(t.Context(), 1)
			p.price.Record(t.Context(), v)
			p.weight.Record(t.Context(), v)
			p.values = append(p.values, v)
		}
		let(t, 20*time.Millisecond)
		if err := p.provider.ForceFlush(t.Context()); err != nil {
			t.Fatal(err)
		}
		p.exports++
	}
}

// compare returns an error unless a node's answers agree with the program's record.
func (p *program) compare(t *testing.T, s *server) error {
	t.Helper()
	sorted, count, sum := slices.Sorted(slices.Values(p.values)), float64(len(p.values)), 0.0
	for _, v := range sorted {
		sum += v
	}
	upTo := func(bound float64) float64 { n, _ := slices.BinarySearch(sorted, bound+1); return float64(n) }
	for _, c := range []struct {
		query, series   string
		want, tolerance float64
	}{
		{"sum_over_time(%s[1h])", "orders_total", count, 0}, // so they are deltas
		{"increase(%s[1h])", "orders_total", count, 0},
		{"rate(%s[1h])", "orders_total", count / 3600, 1e-12},
		{"increase(%s[1h])", "price_count", count, 0},
		{"increase(%s[1h])", "price_sum", sum, 0},
		{"increase(%s[1h])", `price_bucket{le="600"}`, upTo(600), 0},
		{"histogram_quantile(0.3, sum by (le) (rate(%s[1h])))", "price_bucket", 100 + 500*(0.3*count-upTo(100))/(upTo(600)-upTo(100)), 1e-12},
		{"histogram_count(increase(%s[1h]))", "weight", count, 0},
		{"histogram_sum(increase(%s[1h]))", "weight", sum, 0},
		{"histogram_fraction(0, 512, increase(%s[1h]))", "weight", upTo(512) / count, 1e-12},
		// 160 buckets for 1 to 1000 are at most this wide.
		{"histogram_quantile(0.75, sum(rate(%s[1h])))", "weight", sorted[int(math.Ceil(0.75*count))-1], math.Exp2(1.0/8) - 1},
	} {
		// The range ends at the newest sample, since increase extrapolates beyond that.
		newest, err := numberOrError(t, s, "max(timestamp("+c.series+"))", time.Now())
		if err != nil {
			return err
		}
		q := fmt.Sprintf(c.query, c.series)
		got, err := numberOrError(t, s, q, time.UnixMilli(int64(math.Round(1000*newest))))
		if err != nil {
			return err
		}
		if math.IsNaN(got) || math.Abs(got-c.want) > c.tolerance*c.want {
			return fmt.Errorf("%s is %v, want %v", q, got, c.want)
		}
	}
	return nil
}

// numberOrError is number for a cluster that may be electing leaders. A warning is an error too, except that
// deltas of native histograms are no counters: they are gauges, as in Prometheus.
func numberOrError(t *testing.T, s *server, q string, at time.Time) (float64, error) {
	t.Helper()
	status, body := get(t, s.url(""), "/api/v1/query", params("query", q, "time", seconds(at)))
	var a struct {
		Data     struct{ Result []answeredSeries }
		Warnings []string
	}
	isUnexpected := func(warning string) bool {
		return !strings.Contains(warning, "native histogram metric is not a counter")
	}
	if json.Unmarshal(body, &a) != nil || len(a.Data.Result) != 1 || slices.ContainsFunc(a.Warnings, isUnexpected) {
		return 0, fmt.Errorf("%s: %d %.500s", q, status, body)
	}
	return strconv.ParseFloat(fmt.Sprint(a.Data.Result[0].Value[1]), 64)
}

// repeatingProxy passes OTLP to random nodes. It loses some requests and some answers, and follows each request
// with a random earlier one.
type repeatingProxy struct {
	t     *testing.T
	nodes []*server

	mu     sync.Mutex
	random *rand.Rand
	bodies [][]byte
}

func (p *repeatingProxy) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		panic(http.ErrAbortHandler)
	}
	p.mu.Lock()
	p.bodies = append(p.bodies, body)
	earlier, fate := p.bodies[p.random.IntN(len(p.bodies))], p.random.IntN(5)
	p.mu.Unlock()
	stored := fate != 0 && p.send(body)
	p.send(earlier)
	if !stored || fate == 1 {
		panic(http.ErrAbortHandler)
	}
	w.WriteHeader(http.StatusOK)
}

// send reports whether a node has stored a request. No point may be rejected, or taken for a conflict.
func (p *repeatingProxy) send(body []byte) bool {
	p.mu.Lock()
	node := p.nodes[p.random.IntN(len(p.nodes))]
	p.mu.Unlock()
	r, err := http.NewRequestWithContext(p.t.Context(), http.MethodPost, node.url("/v1/metrics"), bytes.NewReader(body))
	if err != nil {
		p.t.Error(err)
		return false
	}
	r.Header = http.Header{"Content-Type": {"application/x-protobuf"}, "Content-Encoding": {"gzip"}}
	answer, err := http.DefaultClient.Do(r)
	if err != nil {
		return false
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	if err != nil || answer.StatusCode == http.StatusServiceUnavailable {
		return false
	}
	if result := pmetricotlp.NewExportResponse(); answer.StatusCode != http.StatusOK || result.UnmarshalProto(text) != nil || result.PartialSuccess().ErrorMessage() != "" {
		p.t.Errorf("%s answers %d %q", node.name(), answer.StatusCode, text)
	}
	return true
}

// replayAll stores all requests again, from the newest to the oldest, and returns their number.
func (p *repeatingProxy) replayAll() int {
	p.mu.Lock()
	bodies := p.bodies
	p.mu.Unlock()
	for _, body := range slices.Backward(bodies) {
		testwait.For(p.t, "a node to take a request again", func() bool { return p.send(body) })
	}
	return len(bodies)
}
