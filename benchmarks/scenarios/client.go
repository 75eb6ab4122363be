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
