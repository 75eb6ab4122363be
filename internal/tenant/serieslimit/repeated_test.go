package serieslimit

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/wire"
)

func TestASeriesThatABatchRepeatsCountsOnce(t *testing.T) {
	for _, limits := range []Limits{{Series: 2}, {PerMetric: 2}} {
		for pods, excess := range map[string][]int{"aaabab": nil, "aabcbca": {3, 5}} {
			c := newPaperCluster(1, limits.Series)
			k := c.keepers[0]
			k.Limits = func(context.Context, quorate.TenantID) (Limits, error) { return limits, nil }
			var definitions [][]byte
			for _, pod := range pods {
				definitions = append(definitions, wire.AppendLabel(wire.AppendLabel(nil, "__name__", "up"), "pod", string(pod)))
			}
			admission, err := k.admitToTenant(t.Context(), accountKey{0, tenant, 1}, c.sets[0], definitions)
			require.NoError(t, err)
			require.Equal(t, excess, admission.Excess, "%+v, pods %s", limits, pods)
		}
	}
}
