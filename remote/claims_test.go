package remote

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus/testutil"
	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/tenant/haclaim"
)

// verdicts judges claims by their cluster. Its lookups fail.
type verdicts map[string]haclaim.Verdict

func (v verdicts) Decide(_ context.Context, r *haclaim.Request) {
	for i := range r.Claims {
		r.Claims[i].Verdict = v[r.Claims[i].Cluster]
	}
}

func (verdicts) LookUp(context.Context, *haclaim.Request, []haclaim.Doubt) error {
	return errors.New("a set has no leader")
}

// send posts one series of each cluster to a new handler.
func (v verdicts) send(t *testing.T, clusters string, wantCode int) *Handler {
	t.Helper()
	config := withOptions(t, "accept_ha_samples", "true")
	config.Deduplicator = v
	h, r := newTestHandler(t, config, &recorder{}), v1Request()
	for cluster := range strings.FieldsSeq(clusters) {
		r.Timeseries = append(r.Timeseries, v1Series(oneSample, "__name__", "up", "__replica__", "a", "cluster", cluster))
	}
	require.Equal(t, wantCode, post(h, typeV1, pack(t, r)).Code, clusters)
	return h
}

func TestAStandbysWaitCountsOnceAndHidesNoFailure(t *testing.T) {
	waits := haclaim.Verdict{Err: quorate.Errorf(quorate.Unavailable, "%w", haclaim.ErrStandby)}
	v := verdicts{"eu": waits, "us": waits, "cut": {Err: quorate.Errorf(quorate.Unavailable, "no metadata leader")}}
	for clusters, want := range map[string]int{"eu": 1, "eu us stored": 1, "cut": 0, "eu cut": 0, "cut eu": 0} {
		h := v.send(t, clusters, http.StatusServiceUnavailable)
		require.Equal(t, want, int(testutil.ToFloat64(h.metrics.standby)), clusters)
	}
}

func TestSamplesWhoseLookupFailsAreNotReportedAsStored(t *testing.T) {
	reports := 0
	stored := func() { reports++ }
	v := verdicts{"eu": {Stored: stored}, "old": {Stored: stored, Fate: func(int64) haclaim.Fate { return haclaim.LookUp }}}
	v.send(t, "old eu", http.StatusServiceUnavailable)
	require.Zero(t, reports)
	v.send(t, "eu", http.StatusNoContent)
	require.Equal(t, 1, reports)
}
