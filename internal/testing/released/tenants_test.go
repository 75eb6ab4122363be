package released

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/klauspost/compress/s2"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/prompb"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/testing/testwait"
)

// secretsFile, in a data set, has the secrets of its tokens by name.
const secretsFile = "node-1/secrets.json"

const storedRules = `name: Größe
interval: 1s
query_offset: 0s
rules:
- {alert: Seven, expr: vector(7), labels: {severity: page}, annotations: {summary: "It is {{ $value }}"}}
`

// stuckForwarder cannot read its credentials. So it never connects, and keeps its position.
const stuckForwarder = `{url: "http://127.0.0.1:9/stuck", authorization: {credentials_file: /no/such/file}}`

const setForwarder = "/api/v1/admin/forwarders/set?tenant=forwarded&name=mirror"

// fillTenants stores what tenantsFormat added: limits, aliases, a deleted tenant, tokens, an HA
// election, rules and a forwarder.
func fillTenants(t *testing.T, s server, home string, today time.Time) {
	t.Helper()
	// These tenants have their own sets, because rules keep changing the checksums.
	s.administer(t, "/api/v1/admin/policies/create", "policy=apart", "retention=90y", "shards=1", "late_window=1d", "future_bound=1d")
	for _, tenant := range []string{"limited", "first-name", "deleted", "paired", "ruled", "forwarded"} {
		s.administer(t, "/api/v1/admin/tenants/create", "tenant="+tenant, "policy=apart")
		s.write(t, tenant, counter(today, "own_total", "owner", tenant))
	}
	s.administer(t, "/api/v1/admin/tenants/limits", "tenant=limited", "limit=max_label_value_length=20")
	s.administer(t, "/api/v1/admin/tenants/limits", "tenant=paired", "limit=accept_ha_samples=true")
	s.administer(t, "/api/v1/admin/tenants/rename", "tenant=first-name", "to=second-name")
	s.administer(t, "/api/v1/admin/tenants/delete", "tenant=deleted")

	secrets := map[string]string{}
	for name, scopes := range map[string]string{"reader": "read", "writer": "write", "revoked": "read"} {
		var token struct{ Secret string }
		s.Operate(t, http.MethodPost, "tokens/create?tenant=limited&expires=90y&name="+name+"&scopes="+scopes, &token)
		secrets[name] = token.Secret
	}
	s.administer(t, "/api/v1/admin/tokens/revoke", "name=revoked")
	text, err := json.Marshal(secrets)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(home, secretsFile), text, 0o600))

	s.succeed(t, "ruled", http.MethodPost, "/config/v1/rules/sizes.yml", storedRules)
	s.write(t, "paired", counter(today, "paired_total", "cluster", "eu", "__replica__", "a"))
	s.succeed(t, "", http.MethodPost, setForwarder, stuckForwarder)
	s.awaitText(t, "", "/api/v1/admin/forwarders", `"position":"[0-9a-f]+\.`)
	s.write(t, "forwarded", counter(today, "unsent_total"))
}

// checkTenants checks that all that fillTenants has stored still has its effect. It changes the data.
func checkTenants(t *testing.T, s server, home string, today time.Time) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(home, secretsFile))
	require.NoError(t, err)
	var secrets map[string]string
	require.NoError(t, json.Unmarshal(text, &secrets))

	const write = "/api/v1/import/prometheus"
	read := "/api/v1/query?query=own_total&time=" + instant(today)
	for _, c := range []struct {
		token, tenant, path, body string
		status                    int
		text                      string
	}{
		{"reader", "limited", read, "", http.StatusOK, `"owner":"limited"`},
		{"reader", "shop", read, "", http.StatusForbidden, ""},
		{"reader", "limited", write, "m 1", http.StatusForbidden, ""},
		{"writer", "limited", write, "m 1", http.StatusNoContent, ""},
		{"revoked", "limited", read, "", http.StatusUnauthorized, ""},
		{"", "limited", write, `m{a="longer than twenty bytes"} 1`, http.StatusBadRequest, "max_label_value_length"},
		{"", "first-name", read, "", http.StatusOK, `"owner":"first-name"`},
		{"", "second-name", read, "", http.StatusOK, `"owner":"first-name"`},
		{"", "deleted", write, "m 1", http.StatusNotFound, ""},
	} {
		var headers []string
		if c.token != "" {
			headers = []string{"Authorization", "Bearer " + secrets[c.token]}
		}
		status, text := s.request(t, c.tenant, http.MethodPost, c.path, []byte(c.body), headers...)
		assert.Equal(t, c.status, status, "%+v: %s", c, text)
		assert.Contains(t, string(text), c.text, "%+v", c)
	}
	s.administer(t, "/api/v1/admin/tenants/recover", "tenant=deleted")
	assert.Contains(t, s.succeed(t, "deleted", http.MethodGet, read, ""), `"owner":"deleted"`)
	assert.Contains(t, s.succeed(t, "", http.MethodGet, "/api/v1/admin/pairs", ""), `"cluster":"eu","replica":"a"`)
	assert.YAMLEq(t, storedRules, s.succeed(t, "ruled", http.MethodGet, "/config/v1/rules/sizes.yml/"+url.PathEscape("Größe"), ""))
	checkForwarder(t, s, today)
	s.awaitText(t, "ruled", "/api/v1/alerts", "It is 7")
}

// checkForwarder gives the forwarder an endpoint, which must get exactly the samples after the stored position.
func checkForwarder(t *testing.T, s server, today time.Time) {
	t.Helper()
	s.awaitText(t, "", "/api/v1/admin/forwarders", "/stuck.*/no/such/file")
	var mu sync.Mutex
	got, want := map[string]bool{}, map[string]bool{}
	for _, at := range every5m(today) {
		want["unsent_total at "+instant(at)] = true
	}
	endpoint := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		assert.NoError(t, err)
		body, err = s2.Decode(nil, body)
		assert.NoError(t, err)
		var request prompb.WriteRequest
		assert.NoError(t, request.Unmarshal(body))
		mu.Lock()
		defer mu.Unlock()
		for _, row := range request.Timeseries {
			for _, sample := range row.Samples {
				got[row.Labels[0].Value+" at "+instant(time.UnixMilli(sample.Timestamp))] = true
			}
		}
	}))
	t.Cleanup(endpoint.Close)
	s.succeed(t, "", http.MethodPost, setForwarder, "url: "+endpoint.URL)
	testwait.For(t, "the unsent samples", func() bool {
		mu.Lock()
		defer mu.Unlock()
		return len(got) >= len(want)
	})
	mu.Lock()
	defer mu.Unlock()
	assert.Equal(t, want, got)
}

// counter is a series with a name and further labels.
func counter(from time.Time, name string, more ...string) series {
	return series{labels: labels.FromStrings(append(more, "__name__", name)...), times: every5m(from), float: func(n int) float64 { return float64(n) }}
}
