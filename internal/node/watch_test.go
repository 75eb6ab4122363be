package node

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/prometheus/prompb"

	"github.com/quorate/quorate/internal/testing/testserver"
	"github.com/quorate/quorate/internal/testing/testwait"
)

func TestSendersLearnTheirRights(t *testing.T) {
	t.Parallel()
	s := testserver.Settings(t.TempDir())
	s.MultiTenancy.Enabled = true
	n := startNode(t, s)
	if status, text := n.client().Write(t, "acme", map[string]string{"__name__": "m"}, prompb.Sample{Timestamp: testserver.Now().UnixMilli()}); status != http.StatusNoContent {
		t.Fatalf("%d %s", status, text)
	}
	reader := n.createToken(t, "grafana", "read", "tenant=acme")
	operator := n.createToken(t, "operator", "read,write,admin", "all_tenants=true")
	for token, want := range map[string]string{
		"":       `{"user":"","may":["query","write"],"all_tenants":true,"tenants":[],"by_header":true,"header":"X-Scope-OrgID","admin_api":false}`,
		operator: `{"user":"operator","may":["query","write","change","admin"],"all_tenants":true,"tenants":[],"header":"X-Scope-OrgID","admin_api":false}`,
		reader:   `{"user":"grafana","may":["query"],"all_tenants":false,"tenants":["acme"],"header":"X-Scope-OrgID","admin_api":false}`,
	} {
		var headers []string
		if token != "" {
			headers = []string{"Authorization", "Bearer " + token}
		}
		if status, text := n.client().Request(t, http.MethodGet, "/api/v1/whoami", nil, headers...); status != http.StatusOK || !strings.Contains(text, want) {
			t.Errorf("%d %s, want %s", status, text, want)
		}
		status, text := n.client().Request(t, http.MethodGet, "/api/v1/admin/problems", nil, headers...)
		if want := map[bool]int{false: http.StatusOK, true: http.StatusForbidden}[token == ""]; status != want { // no tenant is named
			t.Errorf("problems for %q: %d %s", token, status, text)
		}
		if status, text := n.client().Request(t, http.MethodGet, "/api/v1/admin/nodes", nil, headers...); (status == http.StatusOK) != (token == operator) {
			t.Errorf("nodes for %q: %d %s", token, status, text)
		}
	}
	// What changes the cluster, or has secrets, needs http.enable_admin_api.
	for method, path := range map[string]string{http.MethodPost: "flush", http.MethodGet: "meta/dump"} {
		if status, text := n.client().Request(t, method, "/api/v1/admin/"+path, nil); status < 400 {
			t.Errorf("%s %s: %d %.100s", method, path, status, text)
		}
	}
}

func TestSendersSeeHowTheirTenantsDo(t *testing.T) {
	t.Parallel()
	s := testserver.Settings(t.TempDir())
	s.MultiTenancy.Enabled = true
	var clock testserver.Clock
	n := startNodeAt(t, s, clock.Now)
	for _, tenant := range []string{"acme", "globex"} {
		n.client().Operate(t, http.MethodPost, "tenants/create?tenant="+tenant, nil)
		n.client().Operate(t, http.MethodPost, "tenants/limits?tenant="+tenant+"&limit=max_global_series_per_user=1", nil)
		if status, text := n.client().Write(t, tenant, map[string]string{"__name__": "m"}, prompb.Sample{Timestamp: clock.Now().UnixMilli()}); status != http.StatusNoContent {
			t.Fatalf("%d %s", status, text)
		}
	}
	for _, tenant := range []string{"acme", "globex"} {
		n.client().Request(t, http.MethodGet, "/api/v1/query?query=of_"+tenant, nil, "X-Scope-OrgID", tenant)
	}
	n.client().Request(t, http.MethodGet, "/api/v1/query?query=up", nil, "X-Scope-OrgID", "acme|globex-to-come")
	sees := func(want string, headers ...string) {
		t.Helper()
		for _, path := range []string{"problems", "events", "cluster/queries"} {
			testwait.Until(t, path, func() error {
				status, text := n.client().Request(t, http.MethodGet, "/api/v1/admin/"+path, nil, headers...)
				for _, tenant := range []string{"acme", "globex"} {
					if shown := strings.Contains(text, tenant); shown && !strings.Contains(want, tenant) {
						t.Fatalf("%q sees the %s of %s: %s", headers, path, tenant, text)
					} else if status != http.StatusOK || !shown && strings.Contains(want, tenant) {
						return fmt.Errorf("%q does not see those of %s: %d %s", headers, tenant, status, text)
					}
				}
				return nil
			})
		}
	}
	reader := "Bearer " + n.createToken(t, "reader", "read", "tenant=acme")
	sees("acme globex", "Authorization", "Bearer "+n.createToken(t, "operator", "admin", "all_tenants=true"))
	sees("acme", "Authorization", reader, "X-Scope-OrgID", "globex")

	// A proxy may set the header for senders without a token.
	sees("globex", "X-Scope-OrgID", "globex")
	sees("acme globex", "X-Scope-OrgID", "acme|globex")
	sees("", "X-Scope-OrgID", "unknown")

	// A name does not pass what it has done on to another tenant.
	for _, change := range []string{"rename?tenant=acme&to=acme2", "unalias?tenant=acme", "create?tenant=acme"} {
		n.client().Operate(t, http.MethodPost, "tenants/"+change, nil)
	}
	sees("", "Authorization", "Bearer "+n.createToken(t, "heir", "read", "tenant=acme"))
	sees("", "X-Scope-OrgID", "acme")
	sees("acme", "Authorization", reader)
}

func TestVitalsAreThoseOfTheWholeCluster(t *testing.T) {
	t.Parallel()
	testserver.Allow503(t)
	var clock testserver.Clock
	nodes := startNodesAt(t, clock.Now, testserver.Founders(t, 3)...)
	for i, n := range nodes {
		if status, text := n.client().Write(t, "", map[string]string{"__name__": "m"}, prompb.Sample{Timestamp: clock.Now().UnixMilli() + int64(i)}); status != http.StatusNoContent {
			t.Fatalf("%d %s", status, text)
		}
		n.vitals.Wrote(198 + i) // the sample above is one more
	}
	clock.Move(30 * time.Second)
	testwait.Until(t, "a step to be over", func() error {
		var vitals struct {
			Step   int
			Series map[string][]*float64
		}
		nodes[0].client().Operate(t, http.MethodGet, "vitals?window=3m", &vitals)
		sum := 0.0
		for _, v := range vitals.Series["written"] {
			if v != nil {
				sum += *v
			}
		}
		if vitals.Step != 30 || sum < 19.9 || sum > 20.1 {
			return fmt.Errorf("%d s, %v samples/s", vitals.Step, sum)
		}
		return nil
	})
	if status, text := nodes[0].client().RequestAdmin(t, http.MethodGet, "/api/v1/admin/vitals?window=3y", nil); status != http.StatusBadRequest || !strings.Contains(text, "window") {
		t.Errorf("%d %s", status, text)
	}
}
