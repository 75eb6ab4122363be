package promql

import (
	"context"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"
	upstream "github.com/prometheus/prometheus/promql"
	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/tenant/limits"
)

func TestAQueryTakesATurnOfItsTenant(t *testing.T) {
	turns := newTurns(3, prometheus.NewGauge(prometheus.GaugeOpts{}))
	of := func(tenant string) context.Context {
		return withRequest(t.Context(), &request{name: tenant, limits: &limits.Limits{MaxQueries: 1}})
	}
	first, err := turns.Insert(of("a"), "")
	require.NoError(t, err)
	other, err := turns.Insert(of("b"), "")
	require.NoError(t, err)
	ended, end := context.WithCancel(of("a"))
	end()
	_, err = turns.Insert(ended, "")
	var canceled upstream.ErrQueryCanceled
	require.ErrorAs(t, err, &canceled, "a second query of the tenant")
	request, _ := requestOf(ended)
	require.Positive(t, request.waited.Load(), "what a tenant costs does not include the time for which its queries wait")
	parsing, err := turns.Insert(context.WithValue(ended, withoutTurn{}, true), "")
	require.NoError(t, err)
	for _, number := range []int{parsing, first} {
		turns.Delete(number)
	}
	again, err := turns.Insert(of("a"), "")
	require.NoError(t, err)
	turns.Delete(again)
	turns.Delete(other)
	require.Zero(t, turns.queue.Taken())
	require.Empty(t, turns.taken)
	require.Zero(t, testutil.ToFloat64(turns.waiting))
}
