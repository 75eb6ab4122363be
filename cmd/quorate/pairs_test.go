package main

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/testing/testserver"
)

// newPairSite returns a site with HA deduplication, where replica a of the cluster eu is elected.
func newPairSite(t *testing.T) *site {
	t.Helper()
	s := newSite(t, false)
	s.ctl(t, "tenants", "limits", "--all", "accept_ha_samples=true", "ha_replica_label=replica")
	s.push(t, scraped("up", "a", s.clock.Now(), 1))
	return s
}

// scraped returns the lines of a series with a sample each minute.
func scraped(metric, replica string, from time.Time, samples int) string {
	var lines strings.Builder
	for i := range samples {
		fmt.Fprintf(&lines, "%s{cluster=\"eu\",replica=%q} 1 %d\n", metric, replica, from.Add(time.Duration(i)*time.Minute).UnixMilli())
	}
	return lines.String()
}

func (s *site) push(t *testing.T, lines string, headers ...string) {
	t.Helper()
	status, text := s.Request(t, http.MethodPost, "/api/v1/import/prometheus", strings.NewReader(lines), headers...)
	require.Equal(t, http.StatusNoContent, status, text)
}

func (s *site) samplesOf(t *testing.T, metric string) []string {
	t.Helper()
	return s.Query(t, "", "count_over_time("+metric+"[7d])", s.clock.Now().UnixMilli())
}

func TestHistoryOfAnHAReplicaIsStoredUnlessItsCopyIs(t *testing.T) {
	t.Parallel()
	s := newPairSite(t)
	at := s.clock.Now().Add(-time.Hour)
	s.push(t, scraped("m", "a", at, 10))
	s.push(t, scraped("m", "b", at.Add(time.Second), 20)+scraped("other", "b", at, 5))
	require.Equal(t, []string{"map[cluster:eu] 21"}, s.samplesOf(t, "m"), "nine samples lie between those of a")
	require.Equal(t, []string{"map[cluster:eu] 5"}, s.samplesOf(t, "other"))

	s.push(t, scraped("m", "b", at.Add(2*time.Second), 9), quorate.ImportHeader, "1")
	require.Equal(t, []string{"map[cluster:eu] 30"}, s.samplesOf(t, "m"), "an import stores everything")

	s.clock.Move(2 * time.Minute)
	// The period of a ends. So has the node's lease, and the election takes a moment.
	status, text := testserver.Retry(t, "a failover", func() (int, string) {
		return s.Request(t, http.MethodPost, "/api/v1/import/prometheus", strings.NewReader(scraped("up", "c", s.clock.Now(), 1)))
	})
	require.Equal(t, http.StatusNoContent, status, text)
	s.push(t, scraped("late", "c", at, 5))
	require.Empty(t, s.samplesOf(t, "late"))
	s.awaitStatus(t, "HA deduplication cannot match some series", true)
	for _, metric := range []string{"older", "older_too"} {
		s.push(t, scraped(metric, "c", at.Add(-time.Hour), 5))
		require.Equal(t, []string{"map[cluster:eu] 5"}, s.samplesOf(t, metric))
	}
}

func TestStoredSeriesAreImportedWithTheirReplicaLabel(t *testing.T) {
	t.Parallel()
	from, to := newSite(t, false), newPairSite(t)
	at := from.clock.Now().AddDate(0, 0, -3).Truncate(time.Second)
	from.push(t, scraped("m", "a", at, 3)+scraped("m", "b", at, 4))
	from.Seal(t, at, nil)
	out, err := to.take(t, from.sealedFile(t))
	require.NoError(t, err, out)
	require.ElementsMatch(t, []string{"map[cluster:eu replica:a] 3", "map[cluster:eu replica:b] 4"}, to.samplesOf(t, "m"))
}

func TestSeriesWithTheirOwnReplicaLabelAreReported(t *testing.T) {
	t.Parallel()
	s := newPairSite(t)
	s.push(t, scraped("lag", "east", s.clock.Now(), 1)+scraped("up", "a", s.clock.Now(), 1))
	s.awaitStatus(t, `replica="east"`, true)
}

// warningFor posts a body, and returns the warning in the header of its successful answer.
func (s *site) warningFor(t *testing.T, path, contentType, body string) string {
	t.Helper()
	answer, err := http.Post("http://"+s.HTTP+path, contentType, strings.NewReader(body))
	require.NoError(t, err)
	defer answer.Body.Close()
	require.Less(t, answer.StatusCode, http.StatusMultipleChoices)
	return answer.Header.Get("X-Quorate-Warning")
}

func TestHALabelsThatMissSomeSeriesAreReported(t *testing.T) {
	t.Parallel()
	s := newSite(t, false)
	s.ctl(t, "tenants", "limits", "--all", "accept_ha_samples=true")
	const path = "/api/v1/import/prometheus"
	require.Empty(t, s.warningFor(t, path, "text/plain", "up{cluster=\"eu\"} 1\nup 1\n"))
	require.Contains(t, s.warningFor(t, path, "text/plain", `up{__replica__="a"} 1`), "lacks the label cluster")

	otlp := fmt.Sprintf(`{"resourceMetrics": [{"resource": {"attributes": [{"key": "service.name", "value": {"stringValue": "shop"}},
		{"key": "cluster", "value": {"stringValue": "eu"}}, {"key": "__replica__", "value": {"stringValue": "a"}}]},
		"scopeMetrics": [{"metrics": [{"name": "orders", "gauge": {"dataPoints": [{"asInt": "1", "timeUnixNano": "%d"}]}}]}]}]}`, s.clock.Now().UnixNano())
	require.Contains(t, s.warningFor(t, "/otlp/v1/metrics", "application/json", otlp), "only its target_info has the labels cluster and __replica__")
	s.awaitStatus(t, "target_info", true)

	start := s.clock.Now().Add(-5 * time.Minute).UnixMilli()
	for i := range int64(4) {
		s.push(t, fmt.Sprintf("up{prometheus_replica=\"a\"} 1 %d\nup{prometheus_replica=\"b\"} 1 %[1]d\n", start+i*30_000))
	}
	s.awaitStatus(t, "prometheus_replica", true)
}

func TestAStandbyOnTheElectedServersConnectionDoesNotWait(t *testing.T) {
	t.Parallel()
	s := newPairSite(t)
	relay := &http.Client{Transport: &http.Transport{MaxConnsPerHost: 1}}
	defer relay.CloseIdleConnections()
	now := s.clock.Now()
	for _, lines := range []string{scraped("m", "a", now, 1), scraped("m", "b", now.Add(25*time.Second), 1)} {
		answer, err := relay.Post("http://"+s.HTTP+"/api/v1/import/prometheus", "text/plain", strings.NewReader(lines))
		require.NoError(t, err)
		require.NoError(t, answer.Body.Close())
		require.Equal(t, http.StatusNoContent, answer.StatusCode)
	}
}
