package httpclient

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// inProcess serves all hosts without a network.
type inProcess http.HandlerFunc

func (serve inProcess) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	serve(w, r)
	resp := w.Result()
	resp.Request = r
	return resp, nil
}

// send sends a request with a token to a proxy that redirects it. The server behind it needs the
// token, and repeats the method and the body.
func send(t *testing.T, method, from string, status int, to string) (arrived, explanation string) {
	t.Helper()
	client := New(inProcess(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.URL.Path == "/proxy":
			http.Redirect(w, r, to, status)
		case r.Header.Get("Authorization") != "Bearer hush":
			w.WriteHeader(http.StatusUnauthorized)
		case r.Body == nil:
			arrived = r.Method
		default:
			body, _ := io.ReadAll(r.Body)
			arrived = r.Method + " " + string(body)
		}
	}))
	target, err := url.Parse(from + "/proxy")
	require.NoError(t, err)
	req, err := NewRequest(t.Context(), method, target, "hush", strings.NewReader("body"))
	require.NoError(t, err)
	resp, err := client.Do(req)
	require.NoError(t, err)
	defer resp.Body.Close()
	return arrived, ExplainRedirect(resp)
}

func TestARedirectIsFollowedOnlyIfItRepeatsTheRequest(t *testing.T) {
	for _, method := range []string{http.MethodGet, http.MethodPost, http.MethodDelete} {
		for status, repeats := range map[int]bool{301: false, 302: false, 303: false, 307: true, 308: true} {
			t.Run(fmt.Sprint(method, status), func(t *testing.T) {
				arrived, explanation := send(t, method, "http://a.test", status, "https://a.test/api?key=hush")
				switch {
				case repeats:
					require.Equal(t, method+" body", arrived)
					require.Empty(t, explanation)
				case method == http.MethodGet:
					require.Equal(t, method, arrived)
				default:
					require.Empty(t, arrived)
					require.Contains(t, explanation, "the redirect to https://a.test/api is not followed")
				}
			})
		}
	}
}

func TestALoopOfRedirectsEnds(t *testing.T) {
	_, explanation := send(t, http.MethodPost, "http://a.test", http.StatusTemporaryRedirect, "/proxy")
	require.Contains(t, explanation, "is not followed")
}

func TestATokenStaysOnItsHost(t *testing.T) {
	for name, c := range map[string]struct {
		from, to string
		follows  bool
	}{
		"another path":  {"https://a.test", "/api", true},
		"to HTTPS":      {"http://a.test:80", "https://a.test:9240/api", true},
		"to HTTP":       {"https://a.test", "http://a.test/api", false},
		"another host":  {"https://a.test", "https://b.test/api", false},
		"its subdomain": {"https://a.test", "https://login.a.test/api", false},
	} {
		t.Run(name, func(t *testing.T) {
			arrived, explanation := send(t, http.MethodPost, c.from, http.StatusPermanentRedirect, c.to)
			require.Equal(t, c.follows, arrived != "")
			require.Equal(t, !c.follows, strings.Contains(explanation, c.to+" without credentials"), explanation)
		})
	}
}
