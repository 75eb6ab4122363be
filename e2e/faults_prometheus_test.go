//go:build faults

package e2e

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/klauspost/compress/snappy"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/prompb"
)

const (
	// plainYAML has nothing but a URL for remote write.
	plainYAML = `
scrape_configs: [{job_name: tanks, scrape_interval: 1s, static_configs: [{targets: ["{{.Shop}}"]}]}]
remote_write: [{url: "http://{{.Quorate}}/api/v1/write"}]
`
	plainTenant = "prometheus"
	plainSeries = 200
)

// plainSender is a real Prometheus with default settings, which writes during all faults.
type plainSender struct {
	*realPrometheus
	balancer *balancer
	// excused are the losses that disasters have announced for good.
	excused []loss
}

// balancer passes writes to one node, and to the next one after a failure. It adds the tenant's header,
// changes no answer, and records when each scrape was acknowledged.
type balancer struct {
	urls []string
	at   atomic.Int64
	// closed makes it answer 503 itself, while the test needs replicas that stand still.
	closed atomic.Bool

	mu    sync.Mutex
	acked map[int64][]period // by the time (ms) of samples
}

func (b *balancer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if b.closed.Load() {
		http.Error(w, "the balancer is closed", http.StatusServiceUnavailable)
		return
	}
	at := b.at.Load()
	answer, err := b.pass(r, b.urls[int(at)%len(b.urls)])
	if err != nil {
		b.at.CompareAndSwap(at, at+1)
		http.Error(w, err.Error(), http.StatusBadGateway)
		return
	}
	defer answer.Body.Close()
	if answer.StatusCode >= http.StatusInternalServerError {
		b.at.CompareAndSwap(at, at+1)
	}
	maps.Copy(w.Header(), answer.Header)
	w.WriteHeader(answer.StatusCode)
	_, _ = io.Copy(w, answer.Body) // only a text for the log
}

func (b *balancer) pass(r *http.Request, url string) (*http.Response, error) {
	packed, errRead := io.ReadAll(r.Body)
	body, errDecode := snappy.Decode(nil, packed)
	var write prompb.WriteRequest
	request, err := http.NewRequestWithContext(r.Context(), http.MethodPost, url, bytes.NewReader(packed))
	if err := errors.Join(errRead, errDecode, write.Unmarshal(body), err); err != nil {
		return nil, err
	}
	request.Header = r.Header.Clone()
	request.Header.Set("X-Scope-OrgID", plainTenant)
	sent := time.Now()
	answer, err := http.DefaultClient.Do(request)
	if err == nil && answer.StatusCode/100 == 2 {
		b.record(write.Timeseries, period{sent, time.Now()})
	}
	return answer, err
}

func (b *balancer) record(series []prompb.TimeSeries, acked period) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, s := range series {
		for _, sample := range s.Samples {
			if known := b.acked[sample.Timestamp]; !slices.Contains(known, acked) {
				b.acked[sample.Timestamp] = append(known, acked)
			}
		}
	}
}

func (b *balancer) acknowledgements(ts int64) []period {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.acked[ts]
}

func (b *balancer) hasAckedAfter(t time.Time) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.ContainsFunc(slices.Collect(maps.Keys(b.acked)), func(ts int64) bool { return ts > t.UnixMilli() })
}

// startPrometheus returns when the cluster has acknowledged its first samples.
func (r *trial) startPrometheus() {
	var scrapes atomic.Int64
	target := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/plain; version=0.0.4")
		scrape := int(scrapes.Add(1))
		for i := range plainSeries {
			fmt.Fprintf(w, "level{tank=\"%d\"} %d\n", i, scrape*plainSeries+i)
		}
	}))
	r.t.Cleanup(target.Close)
	b := &balancer{urls: r.writeURLs(), acked: map[int64][]period{}}
	front := httptest.NewServer(b)
	r.t.Cleanup(front.Close)
	config := prometheusConfig{Quorate: front.Listener.Addr().String(), Shop: target.Listener.Addr().String(), Template: plainYAML}
	r.plain = &plainSender{realPrometheus: newPrometheus(r.t, config), balancer: b}
	r.awaitPrometheus(time.Time{})
}

func (r *trial) awaitPrometheus(after time.Time) {
	r.await("Prometheus to deliver its samples", func() error {
		if !r.plain.balancer.hasAckedAfter(after) {
			return errors.New("no newer sample is acknowledged")
		}
		return nil
	})
}

// checkPrometheus expects each node to have each sample of Prometheus' own database, unless it was
// acknowledged and then lost as announced.
func (r *trial) checkPrometheus() {
	until := time.Now().Add(-2 * time.Second) // no scrape before that is under way
	r.awaitPrometheus(time.Now())
	want := r.readPlain(r.plain.url(""), until)
	r.expect(len(want) >= plainSeries, "Prometheus has scraped only %d series", len(want))
	for _, s := range r.nodes {
		var announced int
		err := r.poll(time.Minute, every(5*time.Second, func() (err error) { // its other shards may lag
			announced, err = r.plain.compare(want, r.readPlain(s.url(""), until))
			return err
		}))
		r.must(os.WriteFile(filepath.Join(r.folder, "prometheus.log"), r.plain.log(r.t), 0o600))
		r.expect(err == nil, "%s: %v; prometheus.log says whether it has dropped any", s.name(), err)
		r.note("%s has the %d samples of Prometheus, except %d that are lost as announced", s.name(), want.count(), announced)
	}
}

func (r *trial) readPlain(base string, until time.Time) seriesSamples {
	everything := labels.MustNewMatcher(labels.MatchRegexp, labels.MetricName, ".+")
	return samplesOf(r.t, base, remoteRead(r.t, base, plainTenant, prompb.ReadRequest_STREAMED_XOR_CHUNKS, 0, until.UnixMilli(), everything))
}

func (s seriesSamples) count() (n int) {
	for _, samples := range s {
		n += len(samples)
	}
	return n
}

// compare returns how many samples are lost as announced, and an error for any other difference.
func (p *plainSender) compare(want, got seriesSamples) (announced int, _ error) {
	var lost []int64
	for series, samples := range want {
		stored := slices.Sorted(slices.Values(got[series]))
		for _, sample := range samples {
			if _, found := slices.BinarySearch(stored, sample); found {
				continue
			}
			ts, err := strconv.ParseInt(strings.Fields(sample)[0], 10, 64)
			if err != nil {
				return 0, err
			}
			if p.isExcused(ts) {
				announced++
			} else {
				lost = append(lost, ts)
			}
		}
	}
	if len(lost) > 0 {
		first, last := time.UnixMilli(slices.Min(lost)), time.UnixMilli(slices.Max(lost))
		return announced, fmt.Errorf("%d samples of Prometheus are lost, from %s to %s", len(lost), clockTime(first), clockTime(last))
	}
	if surplus := got.count() + announced - want.count(); surplus > 0 {
		return announced, fmt.Errorf("%d samples were not scraped by Prometheus", surplus)
	}
	return announced, nil
}

// isExcused reports whether a scrape was acknowledged in the period of an announced loss, of any shard.
func (p *plainSender) isExcused(ts int64) bool {
	return slices.ContainsFunc(p.balancer.acknowledgements(ts), func(acked period) bool {
		return slices.ContainsFunc(p.excused, func(l loss) bool { return l.includes(ts, acked) })
	})
}
