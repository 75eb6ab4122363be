package admin_test

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/ops/admin"
	"github.com/quorate/quorate/internal/ops/problems"
	"github.com/quorate/quorate/internal/ops/retentionreport"
	"github.com/quorate/quorate/internal/ops/savings"
	"github.com/quorate/quorate/internal/testing/testserver"
	"github.com/quorate/quorate/internal/testing/testwait"
)

// writeDays gives each series a sample on some past days.
func writeDays(t *testing.T, n *server, days []int, series ...string) {
	t.Helper()
	for _, day := range days {
		var lines strings.Builder
		for _, one := range series {
			fmt.Fprintf(&lines, "%s 1 %d\n", one, testserver.Now().Add(-time.Duration(day)*24*time.Hour).UnixMilli())
		}
		status, text := n.Request(t, http.MethodPost, "/api/v1/import/prometheus", strings.NewReader(lines.String()))
		require.Equal(t, http.StatusNoContent, status, text)
	}
}

// storeRules replaces the tenant's only group by alerting rules, given as names and expressions.
func storeRules(t *testing.T, n *server, rules ...string) {
	t.Helper()
	group := "name: goals\ninterval: 1h\nrules:\n"
	for rule := range slices.Chunk(rules, 2) {
		group += fmt.Sprintf("- {alert: %s, expr: '%s'}\n", rule[0], rule[1])
	}
	status, text := n.Request(t, http.MethodPost, "/config/v1/rules/slo", strings.NewReader(group))
	require.Equal(t, http.StatusAccepted, status, text)
}

// awaitEffect waits until the problem with an ID has a text in its effect, or is gone if that is empty.
func awaitEffect(t *testing.T, n *server, id, effect string) (found problems.Problem) {
	t.Helper()
	testwait.Until(t, "the problem "+id, func() error {
		found = problems.Problem{}
		for _, p := range get[[]problems.Problem](t, n, "problems") {
			if p.ID == id {
				found = p
			}
		}
		if (found.ID == "") != (effect == "") || !strings.Contains(found.Effect, effect) {
			return fmt.Errorf("want %q, have %+v", effect, found)
		}
		return nil
	})
	return found
}

// cutShort returns the last word of each reader's name, with what it gets.
func cutShort(readers []retentionreport.Reader) string {
	var texts []string
	for _, r := range readers {
		texts = append(texts, fmt.Sprintf("%s:%v", strings.Trim(r.Text[strings.LastIndex(r.Text, " ")+1:], `"`), r.Kept))
	}
	return strings.Join(texts, " ")
}

func previewOf(t *testing.T, n *server, general string, filters ...string) *retentionreport.Report {
	t.Helper()
	edit := url.Values{"add": filters}
	if general != "" {
		edit.Set("retention", general)
	}
	return get[admin.RetentionChange](t, n, "retention/preview?"+edit.Encode()).Effect
}

func TestEveryPreviewAndTheStatusNameTheReadersThatAreCutShort(t *testing.T) {
	t.Parallel()
	n := startNode(t, testserver.MonthSettings(t.TempDir()), testserver.Now)
	writeDays(t, n, []int{20, 2}, `outages{env="live"}`, `outages{env="dev"}`, `budget{job="slo"}`)
	storeRules(t, n,
		"Month", `sum_over_time(outages[30d])`, "Live", `sum_over_time(outages{env="live"}[30d])`, "Budget", `max_over_time(budget[20d:1d])`,
		"Shifted", `outages offset 2w`, "Fits", `sum_over_time(outages[2w])`, "Absent", `sum_over_time(missing[1y])`)
	for panel, query := range map[string]string{"Long": "count_over_time(budget[25d])", "Short": "outages"} {
		status, text := n.Request(t, http.MethodGet, fmt.Sprintf("/api/v1/query?time=%d&query=%s", testserver.Now().Unix(), query), nil, "X-Dashboard-Title", "Goals", "X-Panel-Title", panel)
		require.Equal(t, http.StatusOK, status, text)
	}

	const all = "Budget:2w Live:2w Month:2w Shifted:2w Long:2w"
	for source, effects := range map[string][]retentionreport.Report{
		"edit":   {*previewOf(t, n, "2w")},
		"tenant": get[admin.TenantDetails](t, n, "describe/tenant?tenant=anonymous&retention=2w").Effects,
		"policy": get[admin.PolicyDetails](t, n, "describe/policy?policy=default&retention=2w").Effects,
	} {
		require.Len(t, effects, 1, source)
		require.Equal(t, all, cutShort(effects[0].CutShort), source)
		require.Equal(t, uint64(3), effects[0].Hides.Samples, source)
		require.Equal(t, 2, effects[0].MetricCount, source)
		require.Equal(t, "outages", effects[0].Metrics[0].Metric, source)
	}
	require.Equal(t, "Live:2w Month:2w Shifted:2w", cutShort(previewOf(t, n, "2w", `{job="slo"}:2y`).CutShort), "the selector of Budget does not name its job")
	require.Equal(t, "Fits:3d Month:3d Shifted:3d", cutShort(previewOf(t, n, "", `{env="dev"}:3d`).CutShort))
	require.Equal(t, "Month:25d", cutShort(previewOf(t, n, "", `{env="dev"}:25d`).CutShort), "although nothing is hidden yet")
	require.Empty(t, get[admin.RetentionState](t, n, "retention").CutRules, "30d fit into 30d")
	_, text := n.RequestAdmin(t, http.MethodGet, "/api/v1/admin/describe/policy?policy=default&retention=2w", nil)
	require.Contains(t, text, `rule \"Month\" looks back 30d, but gets only 2w of outages`)

	n.Operate(t, http.MethodPost, "retention?"+url.Values{"retention": {"2w"}, "add": {`{job="slo"}:2y`}}.Encode(), nil)
	p := awaitEffect(t, n, "retention/rules/1", `rule "Month" looks back 30d`)
	require.NotContains(t, p.Effect, "Budget")
	require.Equal(t, "Live:2w Month:2w Shifted:2w", cutShort(get[admin.RetentionState](t, n, "retention").CutRules))
	require.Empty(t, previewOf(t, n, "", `budget:3y`).CutShort, "this change cuts nobody short")
	n.Operate(t, http.MethodPost, "retention?add=outages:30d", nil)
	awaitEffect(t, n, "retention/rules/1", "")
	storeRules(t, n, "Year", `outages offset 1y`)
	awaitEffect(t, n, "retention/rules/1", `rule "Year" looks back 1y, but gets only 30d of outages`)
}

func TestAPreviewNamesTheHistogramsThatItSeparates(t *testing.T) {
	t.Parallel()
	n := startNode(t, testserver.MonthSettings(t.TempDir()), testserver.Now)
	writeDays(t, n, []int{0}, `h_bucket{le="1",env="dev"}`, `h_bucket{le="+Inf",env="dev"}`, `h_sum{env="dev"}`, `h_count{env="dev"}`,
		`s{quantile="0.5"}`, `s_sum`, `s_count`, `thread_count`, `thread`)
	for filter, want := range map[string]string{
		`h_bucket:1w`:               "[{h [{h_bucket 1w 1w} {h_count 30d 30d} {h_sum 30d 30d}]}]",
		`{le="+Inf"}:1y`:            "[{h [{h_bucket 30d 1y} {h_count 30d 30d} {h_sum 30d 30d}]}]",
		`{quantile!=""}:1d`:         "[{s [{s 1d 1d} {s_count 30d 30d} {s_sum 30d 30d}]}]",
		`{__name__=~"h_.*|s.*"}:1w`: "[]",
		`{env="dev"}:1w`:            "[]",
		`thread_count:1w`:           "[]",
	} {
		type plain retentionreport.Family // without its String
		got := []plain{}
		for _, f := range previewOf(t, n, "", filter).Separated {
			got = append(got, plain(f))
		}
		require.Equal(t, want, fmt.Sprint(got), filter)
	}
	require.Contains(t, previewOf(t, n, "", `h_bucket:1w`).Warnings()[0], "keeps h_bucket for 1w, h_count for 30d")
}

func TestAdviceThatPromisesASavingKeepsNothingLonger(t *testing.T) {
	t.Parallel()
	n := startNode(t, testserver.MonthSettings(t.TempDir()), testserver.Now)
	writeDays(t, n, []int{20, 8}, `jobs{env="live"}`, `jobs{env="test"}`, `tests{env="test"}`, `plain`, `slo`)
	storeRules(t, n, "Live", `sum_over_time(jobs{env="live"}[30d])`, "Test", `sum_over_time(jobs{env="test"}[30d])`, "Goal", `sum_over_time(slo[30d])`)
	n.Operate(t, http.MethodPost, "retention?"+url.Values{"add": {`{env="test"}:2d`, `{__name__=~"slo.*"}:2y`}}.Encode(), nil)
	advise := func(metric, keep string) savings.Advice {
		return get[savings.Advice](t, n, "metrics/savings?metric="+metric+"&keep="+keep)
	}

	advice := advise("jobs", "10d")
	const narrowed = `{__name__="jobs",env!="test"}`
	require.Contains(t, advice.Command, narrowed+":10d")
	require.Equal(t, uint64(1), advice.Saving.Samples)
	require.Equal(t, []savings.Effect{{User: `rule group "goals", rule "Live"`, Effect: "Looks back 30d, and would get 10d."}}, advice.Affected)
	require.Equal(t, 1, advice.Unaffected)
	require.Contains(t, advise("plain", "10d").Command, `{__name__="plain"}:10d`, "it has no series of the shorter filter")
	require.Contains(t, advise("plain", "1y").Summary, "no saving")
	advice = advise("slo", "10d")
	require.Contains(t, advice.Summary, "keep their present retention")
	require.Empty(t, advice.Affected)

	n.Operate(t, http.MethodPost, "retention?"+url.Values{"add": {narrowed + ":10d"}}.Encode(), nil)
	advice = advise("jobs", "5d")
	require.Contains(t, advice.Command, narrowed+":5d", "it replaces its own filter")
	require.Equal(t, uint64(1), advice.Saving.Samples)
	require.Contains(t, advise("jobs", "12d").Summary, "no saving")
}

func TestTheStatusReportsWhatAFileHasHidden(t *testing.T) {
	t.Parallel()
	settings := testserver.Settings(t.TempDir())
	settings.MultiTenancy.TenantsFile = filepath.Join(t.TempDir(), "tenants.yml")
	writeFile := func(policy, filters string) {
		path := settings.MultiTenancy.TenantsFile
		text := fmt.Sprintf("policies: {own: {retention: %s}}\ntenants: {anonymous: {policy: own, retention_filters: [%s]}}\n", policy, filters)
		require.NoError(t, os.WriteFile(path+".new", []byte(text), 0o600))
		require.NoError(t, os.Rename(path+".new", path))
	}
	writeFile("30d", `"invoices:2y", "unused:1d"`)
	n := startNode(t, settings, testserver.Now)
	writeDays(t, n, []int{400}, "invoices")
	writeDays(t, n, []int{20}, "up")
	require.Nil(t, get[admin.RetentionState](t, n, "retention").Unconfirmed, "the first filters hide nothing")

	const id = "retention/unconfirmed/1"
	writeFile("30d", `"invoices:1y", "unused:1d"`)
	p := awaitEffect(t, n, id, "1 sample of 1 series")
	require.Contains(t, p.Effect, "of invoices.")
	require.Equal(t, "quorate ctl retention confirm --tenant=anonymous", p.Command)
	require.Contains(t, p.Self, get[admin.RetentionState](t, n, "retention").GraceEnds, "the first change has hidden nothing")
	_, metrics := n.Request(t, http.MethodGet, "/metrics", nil)
	require.Contains(t, metrics, "quorate_retention_unconfirmed_tenants 1\n")

	writeFile("30d", `"invoices:2y", "unused:1d"`)
	awaitEffect(t, n, id, "")

	writeFile("10d", `"invoices:2y", "unused:1d"`)
	require.Contains(t, awaitEffect(t, n, id, "of up.").Command, "quorate ctl retention confirm --policy=own")
}

func TestAFilterLeavesWithTheFileUnlessThatHidesSamples(t *testing.T) {
	t.Parallel()
	settings := testserver.Settings(t.TempDir())
	settings.MultiTenancy.TenantsFile = filepath.Join(t.TempDir(), "tenants.yml")
	writeFile := func(filters string) {
		path := settings.MultiTenancy.TenantsFile
		require.NoError(t, os.WriteFile(path+".new", []byte("tenants: {anonymous: {retention: 30d, retention_filters: ["+filters+"]}}"), 0o600))
		require.NoError(t, os.Rename(path+".new", path))
	}
	writeFile(`"invoices:2y", "misspelt:2y", "up:3d", "other:1d"`)
	n := startNode(t, settings, testserver.Now)
	writeDays(t, n, []int{1}, "invoices", "up")
	awaitEffect(t, n, "retention/filters/1", `The filter {__name__="misspelt"}:2y keeps nothing.`)
	_, text := n.RequestAdmin(t, http.MethodGet, "/api/v1/admin/retention", nil)
	require.Contains(t, text, `{__name__=\"other\"}:1d matches no stored series`)

	writeFile(`"other:1d"`)
	awaitEffect(t, n, "settings/leftovers", `{__name__="invoices"}:2y`)
	require.Equal(t, []string{`{__name__="invoices"}:2y`, `{__name__="other"}:1d`}, get[admin.RetentionState](t, n, "retention").Filters)
	awaitEffect(t, n, "retention/filters/1", "")
}

func TestAHiddenPartOfABucketIsReportedUnlessTheTenantBeganWithThatRetention(t *testing.T) {
	t.Parallel()
	var clock testserver.Clock
	settings := testserver.Settings(t.TempDir())
	settings.MultiTenancy.TenantsFile = filepath.Join(t.TempDir(), "tenants.yml")
	writeFile := func(retention string) {
		path := settings.MultiTenancy.TenantsFile
		require.NoError(t, os.WriteFile(path+".new", []byte("tenants: {anonymous: {retention: "+retention+"}}\n"), 0o600))
		require.NoError(t, os.Rename(path+".new", path))
	}
	writeFile("2h")
	n := startNode(t, settings, clock.Now)
	testwait.Until(t, "the file's retention", func() error {
		if _, text := n.RequestAdmin(t, http.MethodGet, "/api/v1/admin/retention", nil); !strings.Contains(text, `"retention":"2h"`) {
			return errors.New(text)
		}
		return nil
	})
	for _, metrics := range [][]string{{"first"}, {"up", "other"}, {"up"}} { // 160, 80 and 0 minutes old
		clock.Move(80 * time.Minute)
		for _, metric := range metrics {
			status, text := n.Request(t, http.MethodPost, "/api/v1/import/prometheus", strings.NewReader(fmt.Sprintf("%s 1 %d\n", metric, clock.Now().UnixMilli())))
			require.Equal(t, http.StatusNoContent, status, text)
		}
	}
	require.Nil(t, get[admin.RetentionState](t, n, "retention").Unconfirmed, "the first sample has expired as it was meant to")
	require.Equal(t, uint64(1), previewOf(t, n, "3h").Restores.Samples)
	require.Zero(t, previewOf(t, n, "1h50m").Hides)
	require.Equal(t, uint64(2), previewOf(t, n, "1h").Hides.Samples)

	writeFile("1h")
	awaitEffect(t, n, "retention/unconfirmed/1", "2 samples of 2 series")
}
