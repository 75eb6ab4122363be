// Package httpclient is the HTTP client of ctl, import and export. It decides which redirects a request
// and its token follow and who gets the client certificate, and explains failures of TLS and redirects.
// Forwarders share its rule for redirects.
package httpclient

import (
	"context"
	"io"
	"net/http"
	"net/url"
	"strings"

	"github.com/quorate/quorate/internal/base/version"
)

// maxRedirects is the limit of Go's client.
const maxRedirects = 10

// New returns a client that follows redirects by KeepMethod, and keeps tokens on their host. A nil
// transport means Go's default.
func New(transport http.RoundTripper) *http.Client {
	return &http.Client{Transport: transport, CheckRedirect: func(next *http.Request, before []*http.Request) error {
		if !mayHaveToken(before[0].URL, next.URL) {
			next.Header.Del("Authorization")
		}
		return KeepMethod(next, before)
	}}
}

// NewRequest returns a request with a bearer token, unless that is empty or the URL has a user.
func NewRequest(ctx context.Context, method string, target *url.URL, token string, body io.Reader) (*http.Request, error) {
	req, err := http.NewRequestWithContext(ctx, method, target.String(), body)
	if err != nil {
		return nil, err
	}
	req.Header.Set("User-Agent", version.UserAgent)
	if token != "" && target.User == nil {
		req.Header.Set("Authorization", "Bearer "+token)
	}
	return req, nil
}

// KeepMethod is a CheckRedirect that follows only the redirects that repeat the request. After 301, 302
// and 303, Go's client turns a change into a GET without the body, which may well be answered with 200.
func KeepMethod(next *http.Request, before []*http.Request) error {
	if next.Method != before[0].Method || len(before) >= maxRedirects {
		return http.ErrUseLastResponse
	}
	return nil
}

// mayHaveToken reports whether a token for one URL may be sent to another. The port may differ, as from
// HTTP to HTTPS. Go's client would also send it to a subdomain, and from HTTPS to HTTP.
func mayHaveToken(given, target *url.URL) bool {
	if given.Scheme == "https" && target.Scheme != "https" {
		return false
	}
	return strings.EqualFold(given.Hostname(), target.Hostname())
}

// ExplainRedirect says how a redirect has made a request fail: it was not followed, or the credentials
// stayed behind. It returns "" for all other responses.
func ExplainRedirect(resp *http.Response) string {
	if to, err := resp.Location(); err == nil && resp.StatusCode/100 == 3 {
		return "the redirect to " + WithoutSecrets(to) + " is not followed; correct the URL"
	}
	last := resp.Request
	if resp.StatusCode != http.StatusUnauthorized || last == nil || last.Response == nil {
		return ""
	}
	if last.Header.Get("Authorization") != "" {
		return ""
	}
	return "the request was redirected to " + WithoutSecrets(last.URL) + " without credentials; use that server's URL, with a token"
}

// WithoutSecrets returns a URL without its user, password and query.
func WithoutSecrets(u *url.URL) string {
	return (&url.URL{Scheme: u.Scheme, Host: u.Host, Path: u.Path}).String()
}
