package node

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/prometheus/prompb"
	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/config"
	"github.com/quorate/quorate/internal/testing/testserver"
)

func TestWritesAndQueriesByEveryPath(t *testing.T) {
	t.Parallel()
	s := testserver.Settings(t.TempDir())
	s.HTTP.AllowedHosts = "quorate.example.com"
	n := startNode(t, s)
	now := testserver.Now()
	for _, path := range []string{
		"/api/v1/write", "/api/v1/write/", "//api/v1/write", "/api/v1/push", "/api/v1/receive",
		"/prometheus/api/v1/write", "/prometheus/api/v1/write/", "/api/prom/push", "/api/prom/push/", "/api/v1/write/api/v1/write",
	} {
		status, text := n.client().Send(t, path, []prompb.TimeSeries{{
			Labels:  []prompb.Label{{Name: "__name__", Value: "m"}, {Name: "path", Value: path}},
			Samples: []prompb.Sample{{Timestamp: now.UnixMilli(), Value: 1}},
		}})
		if status != http.StatusNoContent {
			t.Errorf("POST %s: %d %s", path, status, text)
		}
		if got := n.client().Query(t, "", `m{path="`+path+`"}`, now.UnixMilli()); len(got) != 1 {
			t.Errorf("what was written by %s reads back as %v", path, got)
		}
	}
	for _, prefix := range []string{"/api/v1", "/prometheus/api/v1", "/api/prom/api/v1"} {
		for _, path := range []string{"/query?query=1", "/query/?query=1", "/labels", "/labels/", "/label/path/values/", "/series/?match[]=m", "/status/buildinfo/"} {
			if status, text := n.client().Request(t, http.MethodGet, prefix+path, nil); status != http.StatusOK {
				t.Errorf("GET %s%s: %d %s", prefix, path, status, text)
			}
		}
		for _, path := range []string{"", "/", "/nothing", "/Query"} {
			if status, text := n.client().Request(t, http.MethodGet, prefix+path, nil); status != http.StatusNotFound {
				t.Errorf("GET %s%s: %d %s, want 404", prefix, path, status, text)
			}
		}
	}
	if status, text := n.client().RequestAdmin(t, http.MethodGet, "/debug/pprof", nil); status != http.StatusOK || !strings.Contains(text, "goroutine") {
		t.Errorf("the list of profiles, without its slash: %d %s", status, text)
	}
	if status, text := n.client().RequestAdmin(t, http.MethodGet, "/", nil); status != http.StatusOK || !strings.Contains(text, n.HTTPAddr()) {
		t.Errorf("the front page of the admin listener: %d %s", status, text)
	}
}

func TestOtherSitesPagesChangeNothing(t *testing.T) {
	t.Parallel()
	s := testserver.Settings(t.TempDir())
	s.HTTP.EnableAdminAPI = true
	n := startNode(t, s)
	for listener, request := range map[string]func(t testing.TB, method, path string, body io.Reader, headers ...string) (int, string){
		"http": n.client().Request, "admin": n.client().RequestAdmin,
	} {
		for _, path := range []string{"/api/v1/admin/flush", "/api/v1/admin/flush/", "/api/v1/admin/tsdb/clean_tombstones", "/prometheus/api/v1/admin/tsdb/clean_tombstones", "/-/reload"} {
			status, text := request(t, http.MethodPost, path, nil, "Sec-Fetch-Site", "cross-site", "Origin", "https://elsewhere.example")
			if status != http.StatusForbidden || !strings.Contains(text, "other sites") {
				t.Errorf("%s: POST %s of another site's page: %d %s", listener, path, status, text)
			}
			if status, text := request(t, http.MethodPost, path, nil); status == http.StatusForbidden {
				t.Errorf("%s: POST %s of a script: %d %s", listener, path, status, text)
			}
		}
	}
	if status, text := n.client().Request(t, http.MethodPost, "/api/v1/write", nil, "Sec-Fetch-Site", "cross-site", "Origin", "https://elsewhere.example"); status != http.StatusForbidden {
		t.Errorf("a write of another site's page: %d %s", status, text)
	}
	if status, text := n.client().Request(t, http.MethodPost, "/api/v1/query?query=1", nil, "Origin", "https://grafana.example"); status != http.StatusOK {
		t.Errorf("a query of another site's page: %d %s", status, text)
	}
}

// `quorate import --replace` asks both for nothing, to see that they are of one cluster.
func TestReadsAndDeletionsNameTheirCluster(t *testing.T) {
	t.Parallel()
	n := startNode(t, testserver.Settings(t.TempDir()))
	for _, url := range []string{"http://" + n.HTTPAddr() + "/api/v1/read", "http://" + n.AdminAddr() + "/api/v1/admin/tsdb/delete_series"} {
		req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, url, http.NoBody)
		if err != nil {
			t.Fatal(err)
		}
		req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		answer, err := http.DefaultClient.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		answer.Body.Close()
		if got, want := answer.Header.Get(quorate.ClusterHeader), n.member.identity.Cluster.String(); answer.StatusCode != http.StatusBadRequest || got != want {
			t.Errorf("POST %s: %d from cluster %q, want 400 from %q", url, answer.StatusCode, got, want)
		}
	}
}

func TestOnlyPagesOfAllowedOriginsMayReadAnswers(t *testing.T) {
	t.Parallel()
	s := testserver.Settings(t.TempDir())
	s.HTTP.CORSOrigin = `https://.*\.example\.com`
	n := startNode(t, s)
	for origin, want := range map[string]string{"https://a.example.com": "https://a.example.com", "https://elsewhere.example": ""} {
		r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+n.HTTPAddr()+"/api/v1/query?query=1", http.NoBody)
		if err != nil {
			t.Fatal(err)
		}
		r.Header.Set("Origin", origin)
		answer, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		if got := answer.Header.Get("Access-Control-Allow-Origin"); answer.Body.Close() != nil || got != want {
			t.Errorf("to a page of %s the answer allows the origin %q, want %q", origin, got, want)
		}
	}
}

// Each route is behind the same check, so some of each kind stand for all.
func TestAnotherSitesNameReachesNothingWithoutCredentials(t *testing.T) {
	t.Parallel()
	s := testserver.Settings(t.TempDir())
	s.HTTP.EnableAdminAPI = true
	wanted := s
	n := startNodeWith(t, s, Options{Live: config.NewLive(s, func() (config.Config, error) { return wanted, nil })})
	statusFor := func(host, method, url string) int {
		r, err := http.NewRequestWithContext(t.Context(), method, "http://"+url, http.NoBody)
		require.NoError(t, err)
		r.Host = host
		r.Header.Set("Origin", "http://pages.example:9240")
		answer, err := http.DefaultClient.Do(r)
		require.NoError(t, err)
		defer answer.Body.Close()
		require.Empty(t, answer.Header.Get("Access-Control-Allow-Origin"), url)
		return answer.StatusCode
	}
	for _, address := range []string{n.HTTPAddr(), n.AdminAddr()} {
		for _, path := range []string{"/", "/ui/", "/metrics", "/api/v1/query?query=1", "/api/v1/write", "/config/v1/rules/page", "/api/v1/admin/tenants"} {
			for _, method := range []string{http.MethodGet, http.MethodPost} {
				require.Equal(t, http.StatusForbidden, statusFor("pages.example:9240", method, address+path), "%s %s%s", method, address, path)
			}
		}
		require.Equal(t, http.StatusOK, statusFor("pages.example:9240", http.MethodGet, address+"/-/healthy"))
	}
	query := n.HTTPAddr() + "/api/v1/query?query=1"
	require.Equal(t, http.StatusOK, statusFor("localhost:9240", http.MethodGet, query))

	wanted.Access.Required = true
	_, err := n.Reload()
	require.NoError(t, err)
	require.Equal(t, http.StatusUnauthorized, statusFor("pages.example:9240", http.MethodGet, query))
	require.Equal(t, http.StatusForbidden, statusFor("pages.example:9240", http.MethodGet, n.AdminAddr()+"/"))
}

func TestASenderLosesNothingByAHostName(t *testing.T) {
	t.Parallel()
	testserver.Allow503(t)
	for hosts, wantWrite := range map[string]int{"": http.StatusNoContent, "metrics.example.com": http.StatusServiceUnavailable} {
		s := testserver.Settings(t.TempDir())
		s.HTTP.AllowedHosts, s.HTTP.EnableAdminAPI = hosts, true
		n := startNode(t, s)
		statusFor := func(path, body string, header ...string) int {
			r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://"+n.HTTPAddr()+path, strings.NewReader(body))
			require.NoError(t, err)
			r.Host = "host.docker.internal:9240"
			if header != nil {
				r.Header.Set(header[0], header[1])
			}
			answer, err := http.DefaultClient.Do(r)
			require.NoError(t, err)
			require.NoError(t, answer.Body.Close())
			return answer.StatusCode
		}
		for path, body := range map[string]string{"/api/v1/write": "\x00", "/api/v1/import/prometheus/": "sent 1\n", "/write": "sent v=1\n"} {
			require.Equal(t, wantWrite, statusFor(path, body), path)
		}
		for _, header := range [][]string{{"Origin", "http://host.docker.internal:9240"}, {"Origin", "null"}, {"Sec-Fetch-Site", "same-origin"}, {"User-Agent", "Mozilla/5.0"}} {
			require.Equal(t, http.StatusForbidden, statusFor("/api/v1/import/prometheus", "planted 1\n", header...), header)
		}
		for _, path := range []string{"/api/v1/query?query=sent", "/api/v1/read", "/config/v1/rules/page", "/api/v1/admin/flush", "/write/../api/v1/labels"} {
			require.Equal(t, http.StatusForbidden, statusFor(path, ""), path)
		}
		soon := testserver.Now().Add(time.Minute).UnixMilli()
		require.Empty(t, n.client().Query(t, "", "planted", soon))
		require.Equal(t, hosts == "", len(n.client().Query(t, "", "sent", soon)) == 1)
	}
}

func TestTheAdminAPIIsOnThePublicListenerOnlyWhenAskedFor(t *testing.T) {
	t.Parallel()
	s := testserver.HourlySettings(t.TempDir())
	n := startNode(t, s)
	if status, text := n.client().Request(t, http.MethodPost, "/api/v1/admin/flush", nil); status == http.StatusOK {
		t.Errorf("the public listener flushed: %s", text)
	}
	if err := n.Close(); err != nil {
		t.Fatal(err)
	}
	s.HTTP.EnableAdminAPI = true
	n = startNode(t, s)
	if status, text := n.client().Request(t, http.MethodPost, "/api/v1/admin/flush", nil); status != http.StatusOK {
		t.Errorf("asked to, it answers %d %s", status, text)
	}
}
