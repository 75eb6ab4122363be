package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"math"
	"net/http"

	"github.com/quorate/quorate/benchmarks"
)

// exchange sends a request and reads the whole response. It returns the status, and the first bytes of the body.
func exchange(ctx context.Context, method, target string, header http.Header, body []byte, keep int64) (int, []byte, error) {
	req, err := http.NewRequestWithContext(ctx, method, target, bytes.NewReader(body))
	if err != nil {
		return 0, nil, err
	}
	maps.Copy(req.Header, header)
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return 0, nil, err
	}
	defer resp.Body.Close()
	head, err := io.ReadAll(io.LimitReader(resp.Body, keep))
	if err == nil {
		_, err = io.Copy(io.Discard, resp.Body)
	}
	return resp.StatusCode, head, err
}

// fetch returns a whole response. A status other than 2xx is an error.
func fetch(ctx context.Context, method, target string, header http.Header, body []byte) (int, []byte, error) {
	status, answer, err := exchange(ctx, method, target, header, body, math.MaxInt64)
	if err == nil && status/100 != 2 {
		err = fmt.Errorf("%s %s answers %d %s: %.512s", method, target, status, http.StatusText(status), answer)
	}
	return status, answer, err
}

// dataOf returns the field "data" of an answer of the query API or the admin API.
func dataOf[T any](body []byte, err error) (T, error) {
	var answer struct{ Data T }
	if err == nil {
		err = json.Unmarshal(body, &answer)
	}
	return answer.Data, err
}

// runLoad sends a workload. The report counts the requests that have failed.
func runLoad(ctx context.Context, to benchmarks.Config, load benchmarks.WorkloadConfig) (*benchmarks.Report, error) {
	w, err := benchmarks.NewWorkload(load)
	if err != nil {
		return nil, err
	}
	return benchmarks.Run(ctx, to, w)
}

// runWholeLoad is runLoad, for which a failed request is an error.
func runWholeLoad(ctx context.Context, to benchmarks.Config, load benchmarks.WorkloadConfig) (*benchmarks.Report, error) {
	report, err := runLoad(ctx, to, load)
	if err == nil && report.Errors() > 0 {
		err = fmt.Errorf("%d requests failed: %q", report.Errors(), report.Failures)
	}
	return report, err
}

// writeURLs returns the endpoints of remote write.
func writeURLs(servers ...*server) (urls []string) {
	for _, s := range servers {
		urls = append(urls, s.http+"/api/v1/write")
	}
	return urls
}
