package node

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/klauspost/compress/snappy"
	"github.com/prometheus/prometheus/prompb"
	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/ops/metricreport"
	"github.com/quorate/quorate/internal/testing/testserver"
	"github.com/quorate/quorate/internal/testing/testwait"
	"github.com/quorate/quorate/promql"
)

// useClient sends the requests of a tenant.
type useClient struct {
	t      *testing.T
	node   *Node
	tenant string
}

func (c useClient) send(want int, method, path string, body []byte, headers ...string) string {
	c.t.Helper()
	status, text := testserver.Ask(c.t, path, func() (int, string) {
		return c.node.client().Request(c.t, method, path, bytes.NewReader(body), append(headers, "X-Scope-OrgID", c.tenant)...)
	})
	require.Equal(c.t, want, status, "%s: %s", path, text)
	return text
}

func (c useClient) get(path string, headers ...string) string {
	c.t.Helper()
	return c.send(http.StatusOK, http.MethodGet, "/api/v1/"+path, nil, headers...)
}

func (c useClient) query(expression string, headers ...string) {
	c.t.Helper()
	c.get(fmt.Sprintf("query?time=%d&query=%s", testserver.Now().Unix(), url.QueryEscape(expression)), headers...)
}

func (c useClient) describe(metric string) (d metricreport.Detail) {
	c.t.Helper()
	require.NoError(c.t, json.Unmarshal([]byte(c.get("status/metric?metric="+metric)), &struct{ Data any }{&d}))
	return d
}

// rows returns the list as "metric=queries/exports/scans".
func (c useClient) rows(parameters string) string {
	c.t.Helper()
	var list metricreport.List
	require.NoError(c.t, json.Unmarshal([]byte(c.get("status/metrics?"+parameters)), &struct{ Data any }{&list}))
	require.Empty(c.t, list.Incomplete)
	var rows []string
	for _, r := range list.Metrics {
		rows = append(rows, fmt.Sprintf("%s=%d/%d/%d", r.Metric, r.Use.Queries, r.Use.Exports, r.Use.Scans))
	}
	return strings.Join(rows, " ")
}

func TestCostAndUseOfMetrics(t *testing.T) {
	t.Parallel()
	s := testserver.Settings(t.TempDir())
	s.MultiTenancy.Enabled = true
	n := startNodeAt(t, s, testserver.Now)
	a, b, both := useClient{t, n, "a"}, useClient{t, n, "b"}, useClient{t, n, "a|b"}
	for _, c := range []useClient{a, b} {
		c.send(http.StatusNoContent, http.MethodPost, "/api/v1/import/prometheus", []byte("hits{job=\"x\",id=\"1\"} 1\nhits{job=\"y\",id=\"2\"} 1\nidle 1\nlisted{job=\"z\"} 1\n"))
	}

	for range 2 {
		a.query(`sum by (job) (rate(hits[1h])) / sum by (job) (hits) or missing`, "X-Dashboard-Title", "Shop", "X-Panel-Title", "Orders")
	}
	a.query(`count({__name__=~".+"})`)
	a.query(`{job="z"}`)
	a.get("series?match[]=listed")
	a.get("label/job/values?match[]=listed&match[]=listed")
	for _, browsing := range []string{"series?match[]=idle", "label/job/values?match[]=idle"} {
		a.get(browsing, promql.ConsoleHeader, "1")
	}
	a.get("status/tsdb?match[]=idle")
	a.get("label/__name__/values?match[]=idle")
	a.get("export?match[]=idle")
	a.send(http.StatusOK, http.MethodGet, "/federate?match[]=idle", nil)
	read, err := (&prompb.ReadRequest{Queries: []*prompb.Query{{Matchers: []*prompb.LabelMatcher{{Name: "__name__", Value: "idle"}}}}}).Marshal()
	require.NoError(t, err)
	a.send(http.StatusOK, http.MethodPost, "/api/v1/read", snappy.Encode(nil, read))
	follow, err := http.NewRequest(http.MethodGet, "http://"+n.HTTPAddr()+"/api/v1/follow", nil)
	require.NoError(t, err)
	follow.Header.Set("X-Scope-OrgID", "a")
	stream, err := http.DefaultClient.Do(follow)
	require.NoError(t, err)
	require.NoError(t, stream.Body.Close())
	both.query(`sum(hits) + sum(idle{__tenant_id__="b"}) + sum(secret)`, "X-Dashboard-Title", "Secret")

	const want = "hits=3/1/1 idle=0/4/1 listed=3/1/1 missing=2/0/0"
	require.Equal(t, want, a.rows("sort=name"))
	require.Equal(t, "hits=1/0/0 idle=1/0/0 listed=0/0/0", b.rows("sort=name"))
	for _, parameters := range []string{"unused=true", "search=IDL", "sort=queries&limit=1", "sort=last_query&limit=1"} {
		require.Equal(t, "idle=0/4/1", a.rows(parameters), parameters)
	}
	require.Equal(t, "missing=2/0/0", a.rows("sort=series&reverse=true&limit=1"))
	require.Empty(t, useClient{t, n, "nobody"}.rows(""))
	require.Contains(t, a.get("status/metric_names_stats?le=2&match_pattern=^[hi]"),
		`"records":[{"metricName":"idle","queryRequestsCount":0,"lastQueryRequestTimestamp":0,"lastRequestTimestamp":0}]}`)

	d := a.describe("hits")
	require.Equal(t, []metricreport.Label{{Name: "id", Values: 2, Unused: true}, {Name: "job", Values: 2, Uses: []string{"group"}}}, d.Labels)
	require.Equal(t, []string{`dashboard "Shop", panel "Orders"`, "other clients"}, []string{d.Users[0].Text, d.Users[1].Text})
	require.GreaterOrEqual(t, d.Users[0].LookbackSeconds, int64(3600))
	n.client().Operate(t, http.MethodGet, "describe/metric?tenant=a&metric=hits", &d)
	require.Equal(t, `dashboard "Secret"`, d.Users[1].Text)

	confined := a.describe("hits&extra_label=job=x")
	require.Equal(t, metricreport.Detail{
		Coverage: metricreport.Coverage{Confined: true}, Labels: []metricreport.Label{{Name: "id", Values: 1}, {Name: "job", Values: 1}},
		Row: metricreport.Row{Tenant: "a", Metric: "hits", Cost: metricreport.Cost{Series: 1, Samples: 1, Bytes: confined.Bytes}},
	}, confined)
	require.NotRegexp(t, "idle|listed|missing|use", a.get("status/metrics?extra_label=job=x"))
	for _, path := range []string{"status/metrics?limit=9", "status/metric?metric=hits"} {
		require.Equal(t, a.get(path+"&extra_label=job=x"), a.get(path, "X-Prom-Label-Policy", `a:{job="x"}`))
	}
	for _, bad := range []string{
		"metric", "metrics?sort=x", "metrics?limit=0", "metrics?unused=x", "metrics?sort=queries&extra_label=job=x",
		"metric_names_stats?le=x", "metric_names_stats?match_pattern=(", "metric_names_stats?extra_label=job=x",
	} {
		a.send(http.StatusBadRequest, http.MethodGet, "/api/v1/status/"+bad, nil)
	}
	both.send(http.StatusBadRequest, http.MethodGet, "/api/v1/status/metrics", nil)

	require.NoError(t, n.Close())
	a.node = startNodeAt(t, s, testserver.Now)
	require.Equal(t, want, a.rows("sort=name"))
	require.Equal(t, d.Since, a.describe("hits").Since)

	for _, interval := range []string{"24h", "1s"} {
		a.send(http.StatusAccepted, http.MethodPost, "/config/v1/rules/team", []byte("name: g\ninterval: "+interval+"\nrules:\n- alert: Busy\n  expr: idle > 5\n"))
		require.Empty(t, a.rows("unused=true"))
	}
	testwait.For(t, "the rule to run", func() bool { return a.describe("idle").Use.Queries > 0 })
	rule := a.describe("idle").Users[0]
	require.Equal(t, `rule group "g", rule "Busy"`, rule.Text)
	require.True(t, rule.Stored && rule.Count > 0, "the stored rule and its evaluations are one user")

	require.False(t, a.describe("ALERTS_FOR_STATE").Use.Unused, "alerts are restored from it")

	var all metricreport.List
	a.node.client().Operate(t, http.MethodGet, "metrics", &all)
	require.Equal(t, []int{6, 1}, []int{all.Total.Metrics, all.Unused.Metrics})
	a.node.client().Operate(t, http.MethodPost, "tenants/delete?tenant=b", nil)
	a.node.client().Operate(t, http.MethodGet, "metrics", &all)
	require.Equal(t, 3, all.Total.Metrics)
	require.Empty(t, useClient{t, a.node, "b"}.rows(""))
}
