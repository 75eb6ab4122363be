package main

import (
	"bufio"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/klauspost/compress/s2"
	"github.com/prometheus/prometheus/model/histogram"
	writev2 "github.com/prometheus/prometheus/prompb/io/prometheus/write/v2"
	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/testing/testwait"
)

const allSeries = `?match[]={__name__!=""}`

// delta is an increment between two times, in seconds.
type delta struct{ start, end, count int64 }

func (s *site) setLimits(t *testing.T, limits ...string) {
	t.Helper()
	s.ctl(t, append([]string{"tenants", "limits", "--all"}, limits...)...)
}

// ask returns the response to a request of a tenant. Its body is open until the test ends.
func (s *site) ask(t *testing.T, tenant, method, path, body string, headers ...string) *http.Response {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), method, "http://"+s.HTTP+path, strings.NewReader(body))
	require.NoError(t, err)
	r.Header.Set("X-Scope-OrgID", tenant)
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	answer, err := (&http.Client{Timeout: testwait.Deadline}).Do(r)
	require.NoError(t, err)
	t.Cleanup(func() { answer.Body.Close() })
	return answer
}

// sendDeltas sends deltas to the counter jobs and the histogram sizes of the tenant source. It returns the status and the warning.
func (s *site) sendDeltas(t *testing.T, pod string, base time.Time, deltas ...delta) string {
	t.Helper()
	jobs := writev2.TimeSeries{LabelsRefs: []uint32{1, 2, 4, 5, 6, 7}, Metadata: writev2.Metadata{HelpRef: 8}}
	sizes := writev2.TimeSeries{LabelsRefs: []uint32{1, 3, 4, 5, 6, 7}}
	for _, d := range deltas {
		start, end := base.UnixMilli()+1000*d.start, base.UnixMilli()+1000*d.end
		jobs.Samples = append(jobs.Samples, writev2.Sample{StartTimestamp: start, Timestamp: end, Value: float64(d.count)})
		sizes.Histograms = append(sizes.Histograms, writev2.FromIntHistogram(start, end, &histogram.Histogram{
			Count: uint64(d.count), Sum: 1, PositiveSpans: []histogram.Span{{Length: 1}}, PositiveBuckets: []int64{d.count},
		}))
	}
	body, err := (&writev2.Request{
		Symbols: []string{"", "__name__", "jobs", "sizes", "cluster", "eu", "pod", pod, "Finished jobs."}, Timeseries: []writev2.TimeSeries{jobs, sizes},
	}).Marshal()
	require.NoError(t, err)
	answer := s.ask(t, "source", http.MethodPost, "/api/v1/write", string(s2.EncodeSnappy(nil, body)),
		"Content-Type", "application/x-protobuf;proto=io.prometheus.write.v2.Request", "Content-Encoding", "snappy", "X-Quorate-Deltas", "1")
	return strings.TrimSpace(fmt.Sprint(answer.StatusCode, " ", answer.Header.Get("X-Quorate-Warning")))
}

func (s *site) get(t *testing.T, tenant, path string) string {
	t.Helper()
	status, text := s.Request(t, http.MethodGet, path, nil, "X-Scope-OrgID", tenant)
	require.Equal(t, http.StatusOK, status, text)
	return text
}

// exported returns the JSON lines of a tenant. They show the start timestamps, and whether they count in any tenant.
func (s *site) exported(t *testing.T, tenant string) []string {
	t.Helper()
	return strings.Fields(s.get(t, tenant, "/api/v1/export"+allSeries))
}

func TestCopiesOfDeltasKeepTheirStartsWithoutASetting(t *testing.T) {
	t.Parallel()
	from, to := newSite(t, true), newSite(t, true)
	open := from.clock.Now().Truncate(2 * time.Hour).Add(-time.Hour)
	sealed := open.Add(-48 * time.Hour)
	for _, base := range []time.Time{sealed, open} {
		require.Equal(t, "204", from.sendDeltas(t, "a", base, delta{0, 10, 3}, delta{10, 20, 3}, delta{40, 50, 7}))
	}
	from.Seal(t, sealed, nil)
	want := from.exported(t, "source")
	require.Len(t, want, 8)
	require.Contains(t, want[0], fmt.Sprintf(`"start_timestamps":[%d,%d,%d],"deltas":true}`, sealed.UnixMilli(), sealed.UnixMilli()+10_000, sealed.UnixMilli()+40_000))
	require.Equal(t, 8, strings.Count(strings.Join(want, ""), `"deltas"`))

	var streamed []string
	for lines := bufio.NewScanner(from.ask(t, "source", http.MethodGet, "/api/v1/follow?position=start", "").Body); len(streamed) < len(want) && lines.Scan(); {
		if strings.HasPrefix(lines.Text(), `{"metric"`) {
			streamed = append(streamed, lines.Text())
		}
	}
	require.ElementsMatch(t, want, streamed)

	since, until := fmt.Sprint("--from=", sealed.Unix()), fmt.Sprint("--to=", open.Unix()+60)
	export := func(flags ...string) string {
		dir := t.TempDir()
		_, err := tool(t, append([]string{"export", "--url=" + from.HTTP, "--tenant=source", since, until, "--output=" + dir}, flags...)...)
		require.NoError(t, err)
		return dir
	}
	for tenant, args := range map[string][]string{
		"blocks": {export()},
		"server": {"http://" + from.HTTP, since, until, "--source-tenant=source", "--continue-on-error"},
	} {
		to.copyDeltas(t, tenant, want, args...)
	}

	require.Equal(t, http.StatusNoContent, to.ask(t, "lines", http.MethodPost, "/api/v1/import", strings.Join(want, "\n")).StatusCode)
	require.ElementsMatch(t, want, to.exported(t, "lines"))
	to.copyDeltas(t, "file", to.exported(t, "lines"), textFile(t, strings.Join(want, "\n")))

	_, err := to.take(t, export("--no-start-timestamps"), "--tenant=plain")
	require.NoError(t, err)
	require.NotContains(t, fmt.Sprint(to.exported(t, "plain")), "start_timestamps")
	to.copyDeltas(t, "plain", want, export(), "--replace", "--admin-url="+to.Admin)

	from.forwardTo(t, to, "mirror")
	testwait.For(t, "the mirror", func() bool { return fmt.Sprint(to.exported(t, "mirror")) == fmt.Sprint(want) })
	require.Equal(t, "204", from.sendDeltas(t, "a", open, delta{50, 60, 1}))
	want = from.exported(t, "source")
	testwait.For(t, "a new delta", func() bool { return fmt.Sprint(to.exported(t, "mirror")) == fmt.Sprint(want) })
	testwait.For(t, "the metadata", func() bool { return strings.Contains(to.get(t, "mirror", "/api/v1/metadata"), "Finished jobs.") })

	require.NoError(t, from.node.Close())
	to.copyDeltas(t, "salvaged", want, from.settings.DataDir, "--source-tenant=source")
}

// copyDeltas imports into a tenant, and checks that it has these JSON lines then.
func (s *site) copyDeltas(t *testing.T, tenant string, want []string, args ...string) {
	t.Helper()
	_, err := s.take(t, append(args, "--tenant="+tenant)...)
	require.NoError(t, err)
	require.Equal(t, want, s.exported(t, tenant), tenant)
}

func TestJSONLinesHaveStartTimestampsOnlyIfTheTenantUsesThem(t *testing.T) {
	t.Parallel()
	s := newSite(t, true)
	var values, times, starts []string
	base := s.clock.Now().Truncate(time.Hour).Add(-time.Hour).UnixMilli()
	for i := range int64(9000) { // several blocks of the import, and batches of the export
		at := base + i
		if i%3 != 1 || i < 2000 || i > 8500 {
			starts = append(starts, "0")
		} else {
			starts = append(starts, fmt.Sprint(at-1))
		}
		values, times = append(values, "1"), append(times, fmt.Sprint(at))
	}
	plain := fmt.Sprintf(`{"metric":{"__name__":"m"},"values":[%s],"timestamps":[%s]`, strings.Join(values, ","), strings.Join(times, ","))
	whole := plain + `,"start_timestamps":[` + strings.Join(starts, ",") + "]}"
	require.Equal(t, http.StatusNoContent, s.ask(t, "a", http.MethodPost, "/api/v1/import", whole).StatusCode)
	require.Equal(t, []string{plain + "}"}, s.exported(t, "a"))
	s.setLimits(t, "use_start_timestamps=true")
	require.Equal(t, []string{whole}, s.exported(t, "a"))
}

func TestDeltasOfTwoSendersWithEqualLabels(t *testing.T) {
	t.Parallel()
	s := newSite(t, true)
	base := s.clock.Now().Truncate(time.Hour).Add(-48 * time.Hour)
	require.Equal(t, "204", s.sendDeltas(t, "a", base, delta{0, 10, 3}, delta{10, 20, 3}))
	want := s.exported(t, "source")
	const lost = `^204 series .* has another value or start time at .*one of 2 samples`
	for d, answer := range map[delta]string{
		{10, 20, 3}: "^204$", {10, 20, 4}: "^400", {11, 20, 3}: "^400", // at the newest time
		{0, 10, 3}: "^204$", {0, 10, 4}: lost, {1, 10, 3}: lost,
	} {
		require.Regexp(t, answer, s.sendDeltas(t, "a", base, d), d)
	}
	s.Seal(t, base, nil)
	require.Equal(t, "204", s.sendDeltas(t, "a", base, delta{0, 10, 3}))
	require.Regexp(t, lost, s.sendDeltas(t, "a", base, delta{11, 20, 3}))
	require.Equal(t, want, s.exported(t, "source"))
	require.Regexp(t, `late_conflict +6 `, s.ctl(t, "tenants", "ledger", "source"))

	require.Equal(t, "204", s.sendDeltas(t, "a", base, delta{5, 15, 3}))
	end := base.Add(20 * time.Second)
	require.Equal(t, []string{"map[] 9"}, s.Query(t, "source", "sum(sum_over_time(jobs[1m]))", end.UnixMilli()))
	for _, metric := range []string{"jobs", "sizes"} {
		require.Contains(t, s.get(t, "source", fmt.Sprintf("/api/v1/query?query=sum(increase(%s[1m]))&time=%d", metric, end.Unix())), "overlap")
	}
}

func TestDeltasThatATenantsOptionsMergeAreReported(t *testing.T) {
	t.Parallel()
	s := newSite(t, true)
	base := s.clock.Now().Add(-4 * time.Minute)
	s.setLimits(t, "drop_labels=[pod]")
	var answers string
	for i := range int64(8) { // the sets take those of b for copies
		for _, pod := range []string{"a", "b"} {
			answers += s.sendDeltas(t, pod, base, delta{30 * i, 30*i + 30, 1})
		}
	}
	require.Contains(t, answers, "merge series")

	s = newSite(t, true)
	base = s.clock.Now()
	s.setLimits(t, "accept_ha_samples=true", "ha_replica_label=pod")
	require.Equal(t, "204", s.sendDeltas(t, "a", base, delta{-10, 0, 3}))
	require.Equal(t, "204", s.sendDeltas(t, "b", base, delta{-9, 1, 5}))
	require.Regexp(t, `ha_standby +2 `, s.ctl(t, "tenants", "ledger", "source"))
}
