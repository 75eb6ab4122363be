package node

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/prometheus/prompb"
	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/testing/testserver"
)

// This covers what the tests of package promql lack: kernels, cached results and the node's own routes.
func TestAFilterConfinesReadsAndDeletions(t *testing.T) {
	t.Parallel()
	var clock testserver.Clock
	settings := testserver.HourlySettings(t.TempDir())
	settings.Query.ExperimentalFunctions = true
	n := startNodeAt(t, settings, clock.Now)
	c, old := n.client(), clock.Now().Add(-3*time.Hour).Truncate(time.Hour).Add(10*time.Minute)
	write := func(job string, value float64, at time.Time) string {
		status, text := c.Write(t, "", map[string]string{"__name__": "m", "job": job}, prompb.Sample{Timestamp: at.UnixMilli(), Value: value})
		require.Equal(t, http.StatusNoContent, status, text)
		return fmt.Sprintf("m %v@%d", value, at.UnixMilli())
	}
	get := func(path string) string {
		_, text := c.Request(t, http.MethodGet, "/api/v1/"+path, nil)
		return text
	}
	query := func(expression, filter string) string {
		return get(fmt.Sprintf("query_range?start=%d&end=%d&step=5&query=%s&%s", old.Unix(), old.Unix()+240, url.QueryEscape(expression), filter))
	}
	write("a", 2, old)
	write("c", 7, old)
	first := write("b", 3, old)
	c.Seal(t, old, nil)
	for range 3 {
		require.Contains(t, query("sum(m)", ""), `"12"`)
		require.Contains(t, query("sum(m)", "extra_label=job=a"), `"2"`)
		require.Contains(t, query("sum(m)", `extra_filters[]={job="a"}&extra_filters[]={job=~"a|b"}`), `"5"`)
		require.Contains(t, query("sum(m * on() group_left sum(m))", "extra_label=job=b"), `"9"`)
	}
	require.Equal(t, 2, strings.Count(get(`series?match[]=m&extra_filters[]={job="a"}&extra_filters[]={job=~"a|b"}`), "job"))

	stream, now := n.follow(t, `start&match[]={job!="a"}&extra_filters[]={job!="c"}`), clock.Now()
	write("a", 2, now)
	write("c", 7, now)
	stream.await(t, "the samples of b", []string{first, write("b", 3, now)})
	stream.close()
	require.Len(t, stream.samples, 2)
	require.Contains(t, get("status/tsdb?extra_label=job=a"), `"numSeries":1,`)
	const union = `extra_filters[]={job="a"}&extra_filters[]={job=~"a|b"}`
	require.Contains(t, get("status/tsdb?"+union), `"numSeries":2,`)
	for expression, want := range map[string]string{
		`absent(m{job="c"})`: `{"job":"c"}`, `sum(m{job!="a"} * on(job) m)`: `"9"`, `sum(info(m))`: `"5"`, `sum(max_over_time({job!=""}[5m]))`: `"5"`,
	} {
		require.Contains(t, query(expression, union), want)
	}
	_, metrics := c.Request(t, http.MethodGet, "/metrics", nil)
	require.Contains(t, metrics, `quorate_query_fallbacks_total{reason="read_failed"} 0`)
	require.NotRegexp(t, `quorate_query_fallbacks_total\S* [1-9]`, metrics)
	for _, path := range []string{"rules", "alerts", "status/active_queries", "admin/cluster/queries"} {
		require.Contains(t, get(path+"?extra_label=job=a"), "cannot be narrowed", path)
	}

	for _, r := range []struct {
		path, form string
		want       int
	}{
		{"tenants/delete?tenant=anonymous", "extra_label=job=a", http.StatusBadRequest},
		{"tsdb/delete_series?match[]=m", "extra_label=job=100%", http.StatusBadRequest},
		{"tsdb/delete_series?match[]=m&end=1%", "", http.StatusBadRequest},
		{"tsdb/delete_series?match[]=m", "extra_label=job=a", http.StatusNoContent},
	} {
		answer, err := http.Post("http://"+n.AdminAddr()+"/api/v1/admin/"+r.path, "application/x-www-form-urlencoded", strings.NewReader(r.form))
		require.NoError(t, err)
		answer.Body.Close()
		require.Equal(t, r.want, answer.StatusCode, r)
	}
	require.Contains(t, query("sum(m)", ""), `"10"`)
}
