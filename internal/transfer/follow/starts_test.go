package follow

import (
	"context"
	"math"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/model/deltamark"
	"github.com/quorate/quorate/internal/model/wire"
	"github.com/quorate/quorate/metasvc/clusterstate"
)

// oneTenant is the metadata of a tenant, as far as a node knows them.
type oneTenant struct {
	Metadata
	hasDeltas, limit bool
	markedFrom       int64
}

func (m oneTenant) TenantMap(context.Context, quorate.TenantID) (clusterstate.Tenant, *clusterstate.Map, error) {
	return clusterstate.Tenant{HasDeltas: m.hasDeltas, FormerDeltasUntil: m.markedFrom}, &clusterstate.Map{Cluster: &clusterstate.Cluster{Format: quorate.NewestFormat}}, nil
}

func (m oneTenant) UsesStarts(context.Context, string) (bool, error) { return m.limit, nil }

func TestWhatTheStartsOfRowsMean(t *testing.T) {
	for name, c := range map[string]struct {
		tenant oneTenant
		start  int64
		want   Starts
	}{
		"no start":                           {oneTenant{hasDeltas: true, limit: true}, 0, Starts{}},
		"a counter":                          {oneTenant{}, 5, Starts{}},
		"a counter, with the limit":          {oneTenant{limit: true}, 5, Starts{Used: true, Plain: true}},
		"a delta without a mark":             {oneTenant{hasDeltas: true, markedFrom: 11}, 5, Starts{Used: true, Deltas: true, UnmarkedUntil: 11}},
		"a counter beside deltas":            {oneTenant{hasDeltas: true, markedFrom: 10}, 5, Starts{}},
		"a delta before its tenant's record": {oneTenant{}, deltamark.Mark(5, 1), Starts{Used: true, Deltas: true, UnmarkedUntil: math.MinInt64}},
	} {
		times, sent := []int64{9, 10}, []int64{0, c.start}
		for _, rows := range []wire.Batch{{Timestamps: times, StartTimestamps: sent}, {HistogramTimestamps: times, HistogramStartTimestamps: sent}} {
			starts, err := StartsOf(t.Context(), c.tenant, 1, []wire.Batch{rows})
			require.NoError(t, err)
			require.Equal(t, c.want, starts, name)
		}
	}
}
