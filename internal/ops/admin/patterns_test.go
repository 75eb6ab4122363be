package admin_test

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestADoubtfulPatternIsStoredWithAWarning(t *testing.T) {
	t.Parallel()
	n := startWithTenants(t)
	endpoint := httptest.NewServer(http.NotFoundHandler())
	defer endpoint.Close()
	forwarder := "{url: '" + endpoint.URL + "', write_relabel_configs: [{action: keep, source_labels: [job], regex: api-*}]}"
	for _, c := range []struct{ method, path, value, body, warns string }{
		{http.MethodPost, "tokens/create-confined?name=t&scopes=read&all_tenants=true&selector=", `{ns!="vault-.*"}`, "", `write ns!~"vault-.*"`},
		{http.MethodGet, "tokens", "", "", `token "t": ns!="vault-.*"`},
		{http.MethodPost, "tenants/limits?tenant=a&limit=", `blocked_queries=[{pattern: "rate(x[$w])"}]`, "", "clients replace $w"},
		{http.MethodPost, "tenants/limits?all=true&limit=", `drop_labels=["pod.*"]`, "", "drop_labels: label `pod.*`"},
		{http.MethodGet, "retention/preview?tenant=a&add=", `{env="$env"}:7d`, "", "$env is not expanded"},
		{http.MethodPost, "retention?tenant=a&add=", `{env="$env"}:7d`, "", "$env is not expanded"},
		{http.MethodPost, "forwarders/set?tenant=a&name=f", "", forwarder, "write_relabel_configs: rule 1: regex `api-*`"},
	} {
		status, text := n.RequestAdmin(t, c.method, "/api/v1/admin/"+c.path+url.QueryEscape(c.value), strings.NewReader(c.body))
		require.Equal(t, http.StatusOK, status, text)
		var answer struct{ Warnings []string }
		require.NoError(t, json.Unmarshal([]byte(text), &answer))
		require.Contains(t, strings.Join(answer.Warnings, "\n"), c.warns, c.path)
	}
}
