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

// newPairSite returns a site where replica a of the cluster eu is elected.
func newPairSite(t *testing.T) *site {
	t.Helper()
	s := newSite(t, false)
	s.ctl(t, "tenants", "limits", "--all", "ha_replica_label=replica")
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
	require.Equal(t, []string{"map[cluster:eu] 20"}, s.samplesOf(t, "m"), "ten samples are copies of those of a")
	require.Equal(t, []string{"map[cluster:eu] 5"}, s.samplesOf(t, "other"))

	s.push(t, scraped("m", "b", at.Add(2*time.Second), 9), quorate.ImportHeader, "1")
	require.Equal(t, []string{"map[cluster:eu] 20"}, s.samplesOf(t, "m"), "an import only fills gaps")

	s.clock.Move(2 * time.Minute)
	testserver.Allow503(t) // the node's lease has ended
	s.push(t, scraped("up", "c", s.clock.Now(), 1))
	s.push(t, scraped("late", "c", at, 5))
	require.Equal(t, []string{"map[cluster:eu] 5"}, s.samplesOf(t, "late"))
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

func TestSeriesWithTheirOwnReplicaLabelKeepIt(t *testing.T) {
	t.Parallel()
	s := newPairSite(t)
	now := s.clock.Now()
	s.push(t, scraped("lag", "east", now, 1)+scraped("lag", "west", now, 1)+scraped("up", "a", now, 1))
	require.ElementsMatch(t, []string{"map[cluster:eu replica:east] 1", "map[cluster:eu replica:west] 1"}, s.samplesOf(t, "lag"))
}

func TestAPairIsDeduplicatedUnlessTheTenantDeclines(t *testing.T) {
	t.Parallel()
	s := newSite(t, false)
	pair := func(metric string) string {
		at := s.clock.Now().Add(-5 * time.Minute)
		return strings.ReplaceAll(scraped(metric, "a", at, 5)+scraped(metric, "b", at.Add(time.Second), 5), "replica", "__replica__")
	}
	s.push(t, pair("once"))
	require.Equal(t, []string{"map[cluster:eu] 5"}, s.samplesOf(t, "once"))
	s.ctl(t, "tenants", "limits", "--all", "accept_ha_samples=false")
	s.push(t, pair("twice"))
	require.ElementsMatch(t, []string{"map[__replica__:a cluster:eu] 5", "map[__replica__:b cluster:eu] 5"}, s.samplesOf(t, "twice"))
}
