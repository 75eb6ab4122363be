package notify

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/tenant/tenancy"
)

func TestAlertsOfDifferentTenantsDifferInALabel(t *testing.T) {
	const id, anonymous = defaultTenantLabel, quorate.AnonymousTenant
	for name, c := range map[string]struct {
		setting, tenant string
		own, want       []string
	}{
		"the anonymous tenant":        {"", anonymous, []string{"tenant", "shop"}, []string{"tenant", "shop"}},
		"a named tenant":              {"", "shop", []string{"tenant", "bank"}, []string{id, "shop", "tenant", "bank"}},
		"anonymous poses as another":  {"", anonymous, []string{id, "shop"}, []string{"original_" + id, "shop"}},
		"a tenant poses as another":   {"", "shop", []string{id, "bank"}, []string{id, "shop", "original_" + id, "bank"}},
		"a chosen label":              {"team", anonymous, nil, []string{"team", anonymous}},
		"a rule that names its owner": {"team", "shop", []string{"team", "shop"}, []string{"team", "shop"}},
		"both names are taken": {
			"team", "shop", []string{"team", "a", "original_team", "b"},
			[]string{"team", "shop", "original_team", "a", "original_original_team", "b"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			got := Config{TenantLabel: c.setting}.labelled(c.tenant, firing("A", c.own...))
			require.Equal(t, labels.FromStrings(append(c.want, labels.AlertName, "A")...).String(), got[0].Labels.String())
		})
	}
}

func TestRequestsNameTheirTenantOnce(t *testing.T) {
	for name, c := range map[string]struct {
		required        bool
		tenant, headers string
		want            []string
	}{
		"the anonymous tenant":        {false, quorate.AnonymousTenant, "{}", nil},
		"where headers are mandatory": {true, quorate.AnonymousTenant, "{}", []string{quorate.AnonymousTenant}},
		"a named tenant":              {false, "shop", "{X-Other: {values: [a]}}", []string{"shop"}},
		"an entry with the header":    {false, "shop", "{x-scope-orgid: {values: [all]}}", []string{"all"}},
	} {
		t.Run(name, func(t *testing.T) {
			got := make(chan []string, 1)
			server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { got <- r.Header.Values(tenancy.DefaultHeader) }))
			t.Cleanup(server.Close)
			n := start(t, Config{Tenancy: tenancy.Config{Enabled: c.required}},
				`alertmanagers: [{http_headers: %s, static_configs: [{targets: [%q]}]}]`, c.headers, server.Listener.Addr())
			n.Send(1, c.tenant, firing("A"))
			require.Equal(t, c.want, <-got)
		})
	}
}
