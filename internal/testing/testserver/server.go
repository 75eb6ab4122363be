package testserver

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"testing"
	"time"

	"github.com/klauspost/compress/s2"
	"github.com/prometheus/prometheus/prompb"
)

// Server is a running server, by the host:port of its listeners.
type Server struct{ HTTP, Admin string }

// Request sends a request to the public listener and returns status and body.
// Headers are names, each followed by its value.
func (s Server) Request(t testing.TB, method, path string, body io.Reader, headers ...string) (int, string) {
	t.Helper()
	return request(t, s.HTTP, method, path, body, headers)
}

// RequestAdmin is Request to the admin listener.
func (s Server) RequestAdmin(t testing.TB, method, path string, body io.Reader, headers ...string) (int, string) {
	t.Helper()
	return request(t, s.Admin, method, path, body, headers)
}

func request(t testing.TB, address, method, path string, body io.Reader, headers []string) (int, string) {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), method, "http://"+address+path, body)
	if err != nil {
		t.Fatal(err)
	}
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	answer, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	if err != nil {
		t.Fatal(err)
	}
	return answer.StatusCode, string(text)
}

// AwaitReady waits until the server says that it is ready.
func (s Server) AwaitReady(t testing.TB) {
	t.Helper()
	if status, text := Retry(t, "the server to be ready", func() (int, string) { return s.Request(t, http.MethodGet, "/-/ready", nil) }); status != http.StatusOK {
		t.Fatalf("/-/ready: %d %s", status, text)
	}
}

// Operate sends a request to an endpoint below /api/v1/admin/ with Ask, expects it
// to succeed, and decodes the data of the answer.
func (s Server) Operate(t testing.TB, method, path string, data any) {
	t.Helper()
	status, text := Ask(t, method+" "+path, func() (int, string) { return s.RequestAdmin(t, method, "/api/v1/admin/"+path, nil) })
	if status != http.StatusOK {
		t.Fatalf("%s %s: %d %s", method, path, status, text)
	}
	answer := struct {
		Status string
		Data   any
	}{Data: data}
	if err := json.Unmarshal([]byte(text), &answer); err != nil || answer.Status != "success" {
		t.Fatalf("%s %s: %v: %s", method, path, err, text)
	}
}

// Seal has the bucket that covers an instant sealed, and decodes the answer's
// data.
func (s Server) Seal(t testing.TB, at time.Time, data any) {
	t.Helper()
	s.Operate(t, http.MethodPost, "seal?start="+url.QueryEscape(at.UTC().Format(time.RFC3339)), data)
}

// Write sends samples of one series by remote write 1.0 and returns status and
// body.
func (s Server) Write(t testing.TB, tenant string, labels map[string]string, samples ...prompb.Sample) (int, string) {
	t.Helper()
	series := prompb.TimeSeries{Samples: samples}
	for _, name := range slices.Sorted(maps.Keys(labels)) {
		series.Labels = append(series.Labels, prompb.Label{Name: name, Value: labels[name]})
	}
	return s.Send(t, "/api/v1/write", []prompb.TimeSeries{series}, "X-Scope-OrgID", tenant)
}

// Send sends series to a path by remote write 1.0 and returns status and body.
func (s Server) Send(t testing.TB, path string, series []prompb.TimeSeries, headers ...string) (int, string) {
	t.Helper()
	body, err := (&prompb.WriteRequest{Timeseries: series}).Marshal()
	if err != nil {
		t.Fatal(err)
	}
	return s.Request(t, http.MethodPost, path, bytes.NewReader(s2.EncodeSnappy(nil, body)),
		append(headers, "Content-Type", "application/x-protobuf", "Content-Encoding", "snappy")...)
}

// WriteJobs writes a sample of m{job="a"} to m{job="d"}, which lie in both of two
// shards. They are sent with Ask.
func (s Server) WriteJobs(t testing.TB, at time.Time, value float64) {
	t.Helper()
	for _, job := range []string{"a", "b", "c", "d"} {
		status, text := Ask(t, "a write", func() (int, string) {
			return s.Write(t, "", map[string]string{"__name__": "m", "job": job}, prompb.Sample{Timestamp: at.UnixMilli(), Value: value})
		})
		if status != http.StatusNoContent {
			t.Fatalf("write at %v: %d %s", at, status, text)
		}
	}
}

// SumAndCount is an expression that shows both of what WriteJobs has written in
// three hours, a job: the sum of the values, and 1,000 for each sample.
const SumAndCount = "sum by (job) (sum_over_time(m[3h])) + 1000 * sum by (job) (count_over_time(m[3h]))"

// Query returns the instant vector of an expression at a time, as "labels value"
// lines. It is sent with Ask.
func (s Server) Query(t testing.TB, tenant, expression string, at int64) []string {
	t.Helper()
	path := fmt.Sprintf("/api/v1/query?query=%s&time=%d.%03d", url.QueryEscape(expression), at/1000, at%1000)
	status, text := Ask(t, expression, func() (int, string) { return s.Request(t, http.MethodGet, path, nil, "X-Scope-OrgID", tenant) })
	if status != http.StatusOK {
		t.Fatalf("query %s: %d %s", expression, status, text)
	}
	var answer struct {
		Data struct {
			Result []struct {
				Metric map[string]string
				Value  [2]any
			}
		}
	}
	if err := json.Unmarshal([]byte(text), &answer); err != nil {
		t.Fatal(err)
	}
	lines := make([]string, 0, len(answer.Data.Result))
	for _, r := range answer.Data.Result {
		lines = append(lines, fmt.Sprint(r.Metric, " ", r.Value[1]))
	}
	return lines
}
