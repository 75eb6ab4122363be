package hatracker_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/tenant/haclaim"
	"github.com/quorate/quorate/internal/wire"
)

// lookUp returns the times that a lookup keeps of replica b's samples of a metric. Each sample comes
// in a message of its own, as from Prometheus.
func (n *node) lookUp(metric string, times ...int64) (kept []int64) {
	n.t.Helper()
	r, doubts := request(claim("eu", "b", times...)), make([]haclaim.Doubt, len(times))
	for i, at := range times {
		doubts[i] = haclaim.Doubt{Claim: &r.Claims[0], Labels: wire.AppendLabel(nil, "__name__", metric), Times: []int64{at}}
	}
	require.NoError(n.t, n.elections.LookUp(n.t.Context(), r, doubts))
	for _, d := range doubts {
		kept = append(kept, d.Times...)
	}
	return kept
}

func TestAStrayTimeDoesNotWidenALookup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, now := newCluster(t, 1, 1), time.Now().UnixMilli()
		c.store.add(now, "a", false)
		require.Equal(t, []int64{1000, now + 1000}, c.nodes[0].lookUp("up", now, 1000, now+1000))
		require.Equal(t, 2*150*time.Second+time.Second, c.store.read, "two ranges, with 75 s on each side")
	})
}

func TestASeriesThatSpansAGapOfAnEndedPeriodIsStored(t *testing.T) {
	play(t, 1, []*prometheus{{name: "a"}, {name: "b"}}, func(s scene) {
		s.servers["a"].off.Store(true)
		pass(2 * time.Minute)
		s.store.add(0, "a", false)
		s.store.add(600_000, "a", false)
		s.servers["b"].off.Store(true)
		pass(6 * time.Minute) // the nodes forget whether b has filled a gap
		require.Empty(t, s.nodes[0].lookUp("other", 0, 600_000))
		require.Contains(t, s.nodes[0].lookUp("other", 0, 300_000, 600_000), int64(300_000))
	})
}
