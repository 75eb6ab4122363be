package follow

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/wire"
	"github.com/quorate/quorate/metasvc"
)

// laggingMetadata learns that its tenant has deltas only when it confirms its map.
type laggingMetadata struct {
	Metadata
	leased, limit bool
	confirmations int
}

func (m *laggingMetadata) MapCurrent() bool                 { return m.leased }
func (m *laggingMetadata) ConfirmMap(context.Context) error { m.confirmations++; return nil }

func (m *laggingMetadata) TenantMap(context.Context, quorate.TenantID) (metasvc.Tenant, *metasvc.Map, error) {
	return metasvc.Tenant{HasDeltas: m.confirmations > 0}, nil, nil
}

func (m *laggingMetadata) UsesStarts(context.Context, string) (bool, error) { return m.limit, nil }

func TestTheFirstDeltaDoesNotOvertakeItsTenantsRecord(t *testing.T) {
	m, rows := &laggingMetadata{limit: true}, []wire.Batch{{HistogramStartTimestamps: []int64{0, 5}}}
	starts, err := StartsOf(t.Context(), m, 1, rows)
	require.Equal(t, quorate.Unavailable, quorate.KindOf(err))
	require.Equal(t, Starts{Used: true}, starts)
	m.leased = true
	for range 2 {
		starts, err = StartsOf(t.Context(), m, 1, rows)
		require.NoError(t, err)
		require.Equal(t, Starts{Used: true, Deltas: true}, starts)
		require.Equal(t, 1, m.confirmations)
	}
}

func TestRowsThatCannotBeDeltasNeedNoMetadataLeader(t *testing.T) {
	for _, leased := range []bool{false, true} {
		for start, limit := range map[int64]bool{5: false, 0: true} {
			m := &laggingMetadata{leased: leased, limit: limit}
			starts, err := StartsOf(t.Context(), m, 1, []wire.Batch{{StartTimestamps: []int64{start}}})
			require.NoError(t, err)
			require.Zero(t, starts)
			require.Zero(t, m.confirmations)
		}
	}
}
