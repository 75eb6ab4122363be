package node

import (
	"bytes"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"github.com/klauspost/compress/snappy"
	"github.com/prometheus/prometheus/prompb"
	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/testing/testserver"
	"github.com/quorate/quorate/internal/testing/testwait"
)

func TestLabelSetsAreLimitedInTheWholeCluster(t *testing.T) {
	t.Parallel()
	testserver.Allow503(t)
	nodes := startNodes(t, testserver.Founders(t, 3)...)
	nodes[0].client().Operate(t, http.MethodPost, "tenants/limits?all=true&limit="+url.QueryEscape(`limits_per_label_set=[
		{label_set: {team: a}, limits: {max_series: 7}}, {selector: '{team=~"b|c"}'}, {label_set: {}, limits: {max_series: 11}}]`), nil)
	for _, n := range nodes {
		testwait.For(t, "the limit on every node", func() bool {
			m := n.meta.Client.Map()
			return len(m.Cluster.Overrides) == 1 && m.Format() >= 13
		})
	}
	named := regexp.MustCompile(`limits_per_label_set of (7 active series for {team=|11 active series for {})`)
	var body strings.Builder
	for i := range 100 {
		fmt.Fprintf(&body, "m{team=%q,i=\"%d\"} 1 %d\n", string(rune('a'+i%4)), i, testserver.Now().UnixMilli())
	}
	for _, n := range nodes {
		testwait.Until(t, "each label set to be exactly at its limit", func() error {
			status, text := n.client().Request(t, http.MethodPost, "/api/v1/import/prometheus", strings.NewReader(body.String()))
			if status != http.StatusBadRequest || !named.MatchString(text) {
				return fmt.Errorf("the write: %d %s", status, text)
			}
			_, text = n.client().Request(t, http.MethodGet, "/api/v1/limits", nil)
			if !strings.Contains(text, `"series_per_label_set":{"{team=\"a\"}":7,"{team=~\"b|c\"}":50,"{}":11}`) {
				return fmt.Errorf("the limits: %s", text)
			}
			return nil
		})
	}
	require.Equal(t, []string{"map[] 68"}, nodes[1].client().Query(t, "", "count(m)", testserver.Now().UnixMilli()))
	testwait.Until(t, "the status to add up the sets of all leaders", func() error {
		_, text := nodes[2].client().RequestAdmin(t, http.MethodGet, "/api/v1/admin/problems", nil)
		if !strings.Contains(text, "There are 7, and the limit is 7") || !strings.Contains(text, "The series {} have reached") || strings.Contains(text, "b|c") {
			return fmt.Errorf("the problems: %s", text)
		}
		return nil
	})
}

func TestABlockedQueryIsRejectedWhereverItIsSent(t *testing.T) {
	t.Parallel()
	n := startNodes(t, testserver.Settings(t.TempDir()))[0]
	c := n.client()
	c.Operate(t, http.MethodPost, "tenants/limits?all=true&limit="+url.QueryEscape(`blocked_queries=[{pattern: '.*costly.*', regex: true, reason: ask Ann}]`), nil)
	for metric, want := range map[string]int{"costly": http.StatusBadRequest, "cheap": http.StatusOK} {
		check := func(status int, text string) {
			t.Helper()
			require.Equal(t, want, status, text)
			require.Equal(t, want != http.StatusOK, strings.Contains(text, "ask Ann"), text)
		}
		for _, path := range []string{"/api/v1/query?query=", "/api/v1/query_range?start=1&end=2&step=1&query=", "/api/v1/export?match[]=up&match[]=", "/federate?match[]="} {
			check(c.Request(t, http.MethodGet, path+metric, nil))
		}
		read, err := (&prompb.ReadRequest{Queries: []*prompb.Query{{Matchers: []*prompb.LabelMatcher{{Name: "__name__", Value: metric}}}}}).Marshal()
		require.NoError(t, err)
		check(c.Request(t, http.MethodPost, "/api/v1/read", bytes.NewReader(snappy.Encode(nil, read))))
	}
	_, text := c.Request(t, http.MethodGet, "/api/v1/query?query="+strings.Repeat("(", 5000)+"costly"+strings.Repeat(")", 5000), nil)
	require.Contains(t, text, "query.max_", "the size is checked before the pattern")
	_, err := n.handlers.Load().queries.Evaluate(t.Context(), "anonymous", "costly", testserver.Now())
	require.NoError(t, err, "a rule")
}
