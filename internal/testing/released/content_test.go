package released

import (
	"fmt"
	"math"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/klauspost/compress/s2"
	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/value"
	"github.com/prometheus/prometheus/prompb"
	writev2 "github.com/prometheus/prometheus/prompb/io/prometheus/write/v2"
	"github.com/prometheus/prometheus/tsdb/tsdbutil"

	"github.com/quorate/quorate/internal/testing/testwait"
)

const day = 24 * time.Hour

// The first formats (docs/internals/format/formats.md) whose releases have the data of fillTenants, fillColdDay and fillOTLP.
const tenantsFormat, archiveFormat, otlpFormat = 4, 7, 19

// settings are those of every data directory. The data outlive any usual
// retention, late samples stay in an overlay until a test seals it, and all of the
// day can be written at any hour.
const settings = `multi_tenancy: {enabled: true}
buckets: {retention: 100y, late_window: 1d, future_bound: 1d, replicas: %d}
raft: {segment_bytes: 64KiB}
storage: {min_free_bytes: 0B, low_space_bytes: 0B, full_space_bytes: 0B, reserve_space_bytes: 0B}
`

// fill writes what a data directory holds; today is the midnight (UTC) before now.
func fill(t *testing.T, servers []server, today time.Time) {
	t.Helper()
	s, yesterday, before := servers[0], today.Add(-day), today.Add(-2*day)
	for _, midnight := range []time.Time{before, yesterday, today} {
		s.write(t, "shop", shop(midnight.Add(time.Hour))...)
		s.write(t, "lab", lab(midnight.Add(time.Hour))...)
		s.writeOldProtocol(t, "old", midnight.Add(time.Hour))
	}

	// The day before yesterday is sealed, has late samples merged into its file, and
	// a deletion that its file does not have yet.
	s.seal(t, before)
	s.write(t, "shop", late(before.Add(3*time.Hour)))
	s.seal(t, before)
	s.delete(t, "shop", `http_requests_total{code="500"}`, before.Add(time.Hour), before.Add(90*time.Minute))

	// Yesterday is sealed, has a deletion, and late samples in an overlay.
	s.seal(t, yesterday)
	s.delete(t, "shop", "odd_values", yesterday.Add(time.Hour), yesterday.Add(80*time.Minute))
	s.write(t, "shop", late(yesterday.Add(3*time.Hour)))

	// Today is open: a part is in files, with a deletion, the rest in logs alone.
	for _, s := range servers {
		s.administer(t, "/api/v1/admin/flush")
	}
	s.delete(t, "shop", `http_requests_total{code="200"}`, today.Add(time.Hour), today.Add(80*time.Minute))
	s.write(t, "shop", shop(today.Add(4*time.Hour))...)
	s.write(t, "shop", late(today.Add(3*time.Hour)))
	s.write(t, "lab", lab(today.Add(4*time.Hour))...)
}

// containerExport has a cumulative sum and a delta of a resource without an instance id.
const containerExport = `{"resourceMetrics": [{
	"resource": {"attributes": [
		{"key": "service.name", "value": {"stringValue": "cart"}}, {"key": "k8s.pod.name", "value": {"stringValue": "cart-0"}},
		{"key": "k8s.container.name", "value": {"stringValue": "app"}}, {"key": "container.id", "value": {"stringValue": "4f1c"}}]},
	"scopeMetrics": [{"metrics": [
		{"name": "cumulative", "sum": {"aggregationTemporality": 2, "isMonotonic": true,
			"dataPoints": [{"startTimeUnixNano": "%[1]d", "timeUnixNano": "%[3]d", "asInt": "%[4]d"}]}},
		{"name": "delta", "sum": {"aggregationTemporality": 1, "isMonotonic": true,
			"dataPoints": [{"startTimeUnixNano": "%[2]d", "timeUnixNano": "%[3]d", "asInt": "%[4]d"}]}}]}]}]}`

// fillOTLP writes an hour of today with start timestamps, marked deltas and a derived instance.
func fillOTLP(t *testing.T, s server, today time.Time) {
	t.Helper()
	times := every5m(today.Add(time.Hour))
	for i, at := range times[1:] {
		body := fmt.Appendf(nil, containerExport, times[0].UnixNano(), times[i].UnixNano(), at.UnixNano(), 3+i)
		testwait.Until(t, "OTLP to be stored", func() error {
			status, text := s.request(t, "otlp", http.MethodPost, "/v1/metrics", body, "Content-Type", "application/json")
			return answeredWell(t, status, text)
		})
	}
}

// fillColdDay writes a day, and waits until only the archive has it.
func fillColdDay(t *testing.T, s server, home string, today time.Time) {
	t.Helper()
	s.administer(t, "/api/v1/admin/policies/create", "policy=cooling", "retention=90y", "shards=1", "late_window=1h", "local_for=2d")
	s.administer(t, "/api/v1/admin/tenants/create", "tenant=cold", "policy=cooling")
	s.write(t, "cold", shop(today.Add(-5*day))...)
	s.administer(t, "/api/v1/admin/seal", "policy=cooling", "start="+instant(today.Add(-5*day)), "timeout=30s")
	local := len(sealedFiles(t, home))
	s.administer(t, "/api/v1/admin/backups/create", "name=released", "timeout=50s")
	testwait.For(t, "the day to be cold", func() bool { return len(sealedFiles(t, home)) < local })
}

// questions ask for all that fill has written, and for some of what PromQL makes of it.
func questions(today time.Time) []question {
	var list []question
	ask := func(tenant, path string, parameters ...string) {
		values := url.Values{}
		for i := 0; i < len(parameters); i += 2 {
			values.Set(parameters[i], parameters[i+1])
		}
		list = append(list, question(tenant+" GET "+path+"?"+values.Encode()))
	}
	for _, midnight := range []time.Time{today.Add(-2 * day), today.Add(-day), today} {
		start, end := instant(midnight), instant(midnight.Add(day-time.Millisecond))
		for _, tenant := range []string{"shop", "lab", "old"} {
			ask(tenant, "/api/v1/query", "query", `{__name__=~".+"}[1d]`, "time", end)
			ask(tenant, "/api/v1/query_exemplars", "query", `{__name__=~".+"}`, "start", start, "end", end)
			ask(tenant, "/api/v1/series", "match[]", `{__name__=~".+"}`, "start", start, "end", end)
		}
		ask("shop", "/api/v1/label/instance/values", "start", start, "end", end)
		ask("shop", "/api/v1/query", "query", "sum by (code) (increase(http_requests_total[1h]))", "time", instant(midnight.Add(2*time.Hour)))
		ask("lab", "/api/v1/query", "query", "histogram_count(sum(latency_seconds))", "time", instant(midnight.Add(90*time.Minute)))
	}
	ask("shop", "/api/v1/query_range", "query", "count_over_time(http_requests_total[1d])", "start", instant(today.Add(-day)), "end", instant(today.Add(day)), "step", "21600")
	ask("cold", "/api/v1/query", "query", `{__name__=~".+"}[6d]`, "time", instant(today))
	ask("otlp", "/api/v1/query", "query", `{__name__=~".+"}[1d]`, "time", instant(today.Add(day-time.Millisecond)))
	ask("otlp", "/api/v1/query", "query", "increase(delta_total[2h])", "time", instant(today.Add(2*time.Hour)))
	ask("killed", "/api/v1/query", "query", `{__name__=~".+"}[1d]`, "time", instant(today.Add(day-time.Millisecond)))
	for _, tenant := range []string{"shop", "lab", "old"} {
		ask(tenant, "/api/v1/metadata")
	}
	return list
}

func instant(at time.Time) string { return fmt.Sprintf("%d.%03d", at.Unix(), at.Nanosecond()/1e6) }

// series is one series of a write.
type series struct {
	labels labels.Labels
	kind   model.MetricType // of the metadata; empty for none
	times  []time.Time
	// Of the next three one is set. Each gets the number of the sample.
	float          func(i int) float64
	histogram      func(i int) *histogram.Histogram
	floatHistogram func(i int) *histogram.FloatHistogram
}

// every5m are the times of a dozen samples.
func every5m(from time.Time) []time.Time {
	times := make([]time.Time, 12)
	for i := range times {
		times[i] = from.Add(time.Duration(i) * 5 * time.Minute)
	}
	return times
}

// shop are counters and gauges: two counters with resets, UTF-8 names, values at
// the end of the scale, a series that goes stale.
func shop(from time.Time) []series {
	var list []series
	for i, code := range []string{"200", "404", "500"} {
		list = append(list, series{
			labels: labels.FromStrings("__name__", "http_requests_total", "code", code, "instance", fmt.Sprintf("web-%d:8080", i%2)),
			kind:   model.MetricTypeCounter, times: every5m(from), float: func(n int) float64 { return float64((n % 7) * (i + 3)) },
		})
	}
	odd := []float64{0, math.Copysign(0, -1), math.Inf(1), math.Inf(-1), math.NaN(), math.SmallestNonzeroFloat64, math.MaxFloat64, 0.1, 1. / 3, -1e-7}
	return append(list,
		series{
			labels: labels.FromStrings("__name__", "room.temperature °C", "höhe über NN", "12 m"),
			kind:   model.MetricTypeGauge, times: every5m(from), float: func(n int) float64 { return 20 + float64(n)/10 },
		},
		series{labels: labels.FromStrings("__name__", "odd_values"), times: every5m(from), float: func(n int) float64 { return odd[n%len(odd)] }},
		series{labels: labels.FromStrings("__name__", "goes_stale"), times: every5m(from), float: func(n int) float64 {
			if n == 11 {
				return math.Float64frombits(value.StaleNaN)
			}
			return float64(n)
		}},
	)
}

// lab are native histograms of every kind.
func lab(from time.Time) []series {
	of := func(kind string) labels.Labels {
		return labels.FromStrings("__name__", "latency_seconds", "kind", kind)
	}
	return []series{
		{labels: of("integer"), kind: model.MetricTypeHistogram, times: every5m(from), histogram: func(n int) *histogram.Histogram { return tsdbutil.GenerateTestHistogram(int64(n % 7)) }},
		{labels: of("float"), kind: model.MetricTypeHistogram, times: every5m(from), floatHistogram: func(n int) *histogram.FloatHistogram { return tsdbutil.GenerateTestFloatHistogram(int64(n)) }},
		{labels: of("gauge"), kind: model.MetricTypeGaugeHistogram, times: every5m(from), histogram: func(n int) *histogram.Histogram { return tsdbutil.GenerateTestGaugeHistogram(int64(n % 3)) }},
		{
			labels: labels.FromStrings("__name__", "size_bytes"), kind: model.MetricTypeHistogram, times: every5m(from),
			histogram: func(n int) *histogram.Histogram { return tsdbutil.GenerateTestCustomBucketsHistogram(int64(n)) },
		},
	}
}

// late is a series that a day already has, at other times.
func late(from time.Time) series {
	return series{
		labels: labels.FromStrings("__name__", "http_requests_total", "code", "200", "instance", "web-0:8080"),
		times:  every5m(from), float: func(n int) float64 { return float64(1000 + n) },
	}
}

// write sends series by remote write 2.0, each with an exemplar, its samples with
// start timestamps.
func (s server) write(t *testing.T, tenant string, list ...series) {
	t.Helper()
	symbols := writev2.NewSymbolTable()
	var request writev2.Request
	for _, one := range list {
		first := one.times[0].UnixMilli()
		row := writev2.TimeSeries{
			LabelsRefs: symbols.SymbolizeLabels(one.labels, nil),
			Exemplars:  []writev2.Exemplar{{LabelsRefs: symbols.SymbolizeLabels(labels.FromStrings("trace_id", "ä1"), nil), Value: 0.5, Timestamp: first}},
		}
		if one.kind != "" {
			row.Metadata = writev2.Metadata{
				Type: writev2.FromMetadataType(one.kind), UnitRef: symbols.Symbolize("unit"), HelpRef: symbols.Symbolize("Help of “" + string(one.kind) + "”."),
			}
		}
		for i, at := range one.times {
			ms := at.UnixMilli()
			switch {
			case one.histogram != nil:
				row.Histograms = append(row.Histograms, writev2.FromIntHistogram(first-1000, ms, one.histogram(i)))
			case one.floatHistogram != nil:
				row.Histograms = append(row.Histograms, writev2.FromFloatHistogram(first-1000, ms, one.floatHistogram(i)))
			default:
				row.Samples = append(row.Samples, writev2.Sample{Timestamp: ms, StartTimestamp: first - 1000, Value: one.float(i)})
			}
		}
		request.Timeseries = append(request.Timeseries, row)
	}
	request.Symbols = symbols.Symbols()
	body, err := request.Marshal()
	if err != nil {
		t.Fatal(err)
	}
	s.post(t, tenant, body, "application/x-protobuf;proto=io.prometheus.write.v2.Request")
}

// writeOldProtocol sends one series and its metadata by remote write 1.0.
func (s server) writeOldProtocol(t *testing.T, tenant string, from time.Time) {
	t.Helper()
	row := prompb.TimeSeries{Labels: []prompb.Label{{Name: "__name__", Value: "old_total"}, {Name: "job", Value: "old"}}}
	for i, at := range every5m(from) {
		row.Samples = append(row.Samples, prompb.Sample{Timestamp: at.UnixMilli(), Value: float64(i)})
	}
	row.Exemplars = []prompb.Exemplar{{Labels: []prompb.Label{{Name: "span_id", Value: "ab"}}, Value: 1, Timestamp: from.UnixMilli()}}
	body, err := (&prompb.WriteRequest{
		Timeseries: []prompb.TimeSeries{row},
		Metadata:   []prompb.MetricMetadata{{Type: prompb.MetricMetadata_COUNTER, MetricFamilyName: "old_total", Help: "Two\nlines."}},
	}).Marshal()
	if err != nil {
		t.Fatal(err)
	}
	s.post(t, tenant, body, "application/x-protobuf")
}

// post writes until it is acknowledged: a day without a bucket answers 503 for a while.
func (s server) post(t *testing.T, tenant string, body []byte, contentType string) {
	t.Helper()
	testwait.Until(t, "a write to be acknowledged", func() error {
		status, text := s.request(t, tenant, http.MethodPost, "/api/v1/write", s2.EncodeSnappy(nil, body), "Content-Type", contentType, "Content-Encoding", "snappy")
		return answeredWell(t, status, text)
	})
}

// answeredWell is an error where a request may be tried again, and ends the test
// where it may not.
func answeredWell(t *testing.T, status int, text []byte) error {
	t.Helper()
	switch status {
	case http.StatusOK, http.StatusAccepted, http.StatusNoContent:
		return nil
	case http.StatusServiceUnavailable:
		return fmt.Errorf("%d %s", status, text)
	}
	t.Fatalf("%d %s", status, text)
	return nil
}

// administer sends a request to the admin listener until it succeeds.
func (s server) administer(t *testing.T, path string, parameters ...string) {
	t.Helper()
	s.administerAs(t, "", path, parameters...)
}

func (s server) administerAs(t *testing.T, tenant, path string, parameters ...string) {
	t.Helper()
	s.succeed(t, tenant, http.MethodPost, path+"?"+strings.Join(parameters, "&"), "")
}

// succeed repeats a request while it gets a 503, and returns the answer.
func (s server) succeed(t *testing.T, tenant, method, path, body string) (answer string) {
	t.Helper()
	testwait.Until(t, path, func() error {
		status, text := s.request(t, tenant, method, path, []byte(body))
		answer = string(text)
		return answeredWell(t, status, text)
	})
	return answer
}

// awaitText waits until the answer to a GET matches a regular expression.
func (s server) awaitText(t *testing.T, tenant, path, pattern string) {
	t.Helper()
	want := regexp.MustCompile(pattern)
	testwait.Until(t, pattern, func() error {
		if text := s.succeed(t, tenant, http.MethodGet, path, ""); !want.MatchString(text) {
			return fmt.Errorf("%s answers %s", path, text)
		}
		return nil
	})
}

// seal seals the bucket of a day that is over, with its overlay.
func (s server) seal(t *testing.T, midnight time.Time) {
	t.Helper()
	s.administer(t, "/api/v1/admin/seal", "start="+instant(midnight), "timeout=30s")
}

func (s server) delete(t *testing.T, tenant, selector string, from, to time.Time) {
	t.Helper()
	s.administerAs(t, tenant, "/api/v1/admin/tsdb/delete_series", "match[]="+url.QueryEscape(selector), "start="+instant(from), "end="+instant(to))
}
