//go:build !skipslow

package node

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/testing/testserver"
)

// check compares each node's answers with the model. The questions stay the same, so that the caches
// have answers from earlier retentions.
func (m *retentionModel) check() {
	const daySeconds = int(day / time.Second)
	times := fmt.Sprintf("&start=%d&end=%d&time=%[2]d&step=1d", m.firstDay*daySeconds, (m.firstDay+200)*daySeconds)
	oneDay := dayOf(m.samples[m.random.IntN(len(m.samples))].at)
	for _, n := range m.nodes {
		for _, tenant := range modelTenants {
			samples := make(map[string]int)
			for _, s := range exported(m.t, n, tenant) {
				samples[fmt.Sprint(s)]++
			}
			m.compare(tenant, "the export", samples, func(s *modelSample) string { return fmt.Sprint(s.sample) })

			for _, options := range []string{times, times + "&nocache=1"} {
				query := func(path, expression string, keyOf func(*modelSample) string) {
					path += "query=" + url.QueryEscape(expression) + options
					m.compare(tenant, path, m.counts(n, tenant, path), keyOf)
				}
				among := func(jobs string) func(*modelSample) string {
					return func(s *modelSample) string { return keyIf(strings.Contains(jobs, s.job), s.job) }
				}
				query("query_range?", "count_over_time(m[1d])", func(s *modelSample) string { return fmt.Sprint(s.job, (dayOf(s.at)+1)*daySeconds) })
				query("query?", "sum by (job) (count_over_time(m[1y]))", among(modelJobs))
				query("query?", `count_over_time(m{job="b"}[1y])`, among("b"))
				query(`query?extra_filters[]={job=~"a|c"}&extra_filters[]={job=~"c|e"}&`, "count_over_time(m[1y])", among("ace"))
			}
			m.checkLists(n, tenant, oneDay)
		}
	}
}

func keyIf(counts bool, key string) string {
	if counts {
		return key
	}
	return ""
}

func (m *retentionModel) ask(n *Node, tenant, path string, data any) {
	status, text := testserver.Ask(m.t, path, func() (int, string) {
		return n.client().Request(m.t, http.MethodGet, "/api/v1/"+path, nil, "X-Scope-OrgID", tenant)
	})
	require.Equal(m.t, http.StatusOK, status, text)
	require.NoError(m.t, json.Unmarshal([]byte(text), &struct{ Data any }{data}), text)
}

// counts returns the values of a query by job and, for a range, by time.
func (m *retentionModel) counts(n *Node, tenant, path string) map[string]int {
	var data struct {
		Result []struct {
			Metric struct{ Job string }
			Value  []json.Number
			Values [][]json.Number
		}
	}
	m.ask(n, tenant, path, &data)
	counts := make(map[string]int)
	add := func(key string, value json.Number) {
		count, err := strconv.Atoi(value.String())
		require.NoError(m.t, err)
		counts[key] += count
	}
	for _, series := range data.Result {
		if series.Value != nil {
			add(series.Metric.Job, series.Value[1])
		}
		for _, point := range series.Values {
			add(series.Metric.Job+point[0].String(), point[1])
		}
	}
	return counts
}

// compare checks the numbers of samples by key. Samples with an empty key must not count.
func (m *retentionModel) compare(tenant, what string, got map[string]int, keyOf func(*modelSample) string) {
	needed, allowed := make(map[string]int), make(map[string]int)
	for _, s := range m.samples {
		if key := keyOf(s); key != "" && s.tenant == tenant && s.hiddenOn == 0 && !s.deleted {
			if allowed[key]++; !s.mayBeGone {
				needed[key]++
			}
		}
	}
	for key, count := range got {
		require.LessOrEqual(m.t, count, allowed[key], "%s of %s shows %s under %+v", what, tenant, key, m.rule)
	}
	for key, count := range needed {
		require.GreaterOrEqual(m.t, got[key], count, "%s of %s lacks %s under %+v", what, tenant, key, m.rule)
	}
}

// checkLists checks the labels and series up to the end of a day. Those of a day that has only partly
// expired may remain.
func (m *retentionModel) checkLists(n *Node, tenant string, d int) {
	var needed, allowed []string
	for _, s := range m.samples {
		if s.tenant == tenant && !s.deleted && dayOf(s.at) <= d && m.today()-dayOf(s.at) <= m.rule.daysOf(tenant, s.job) {
			if allowed = append(allowed, s.job); s.hiddenOn == 0 && !s.mayBeGone {
				needed = append(needed, s.job)
			}
		}
	}
	for _, nocache := range []bool{false, true} {
		options := fmt.Sprintf("start=0&end=%d.999&nocache=%t", (d+1)*int(day/time.Second)-1, nocache)
		var values, ofSeries []string
		var series []struct{ Job string }
		m.ask(n, tenant, "label/job/values?"+options, &values)
		m.ask(n, tenant, "series?match[]=m&"+options, &series)
		for _, s := range series {
			ofSeries = append(ofSeries, s.Job)
		}
		for _, got := range [][]string{values, ofSeries} {
			require.Subset(m.t, got, needed, options)
			require.Subset(m.t, allowed, got, options)
		}
	}
}
