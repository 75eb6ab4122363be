package e2e

import (
	"bytes"
	"context"
	"io"
	"net/http"
)

// sendAs sends a request for a tenant. A body is one of remote write. Status 0 is no answer, and
// the text then says why.
func sendAs(ctx context.Context, method, url, tenant string, body []byte) (status int, text string) {
	return sendBy(ctx, http.DefaultClient, method, url, tenant, body)
}

// sendBy is sendAs with a client of the caller's.
func sendBy(ctx context.Context, client *http.Client, method, url, tenant string, body []byte) (status int, text string) {
	req, err := http.NewRequestWithContext(ctx, method, url, bytes.NewReader(body))
	if err != nil {
		return 0, err.Error()
	}
	req.Header.Set("X-Scope-OrgID", tenant)
	if body != nil {
		req.Header.Set("Content-Type", "application/x-protobuf")
		req.Header.Set("Content-Encoding", "snappy")
	}
	resp, err := client.Do(req)
	if err != nil {
		return 0, err.Error()
	}
	defer func() { _ = resp.Body.Close() }()
	content, err := io.ReadAll(resp.Body)
	if err != nil {
		return 0, err.Error()
	}
	return resp.StatusCode, string(content)
}
