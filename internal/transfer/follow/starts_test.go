package follow

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/metasvc"
)

// laggingMetadata learns that its tenant has deltas only when it confirms its map.
type laggingMetadata struct {
	Metadata
	leased        bool
	confirmations int
}

func (m *laggingMetadata) MapCurrent() bool                 { return m.leased }
func (m *laggingMetadata) ConfirmMap(context.Context) error { m.confirmations++; return nil }

func (m *laggingMetadata) TenantMap(context.Context, quorate.TenantID) (metasvc.Tenant, *metasvc.Map, error) {
	return metasvc.Tenant{HasDeltas: m.confirmations > 0}, nil, nil
}

func TestTheFirstDeltaDoesNotOvertakeItsTenantsRecord(t *testing.T) {
	m := new(laggingMetadata)
	_, err := TenantOfRows(t.Context(), m, 1)
	require.Equal(t, quorate.Unavailable, quorate.KindOf(err))
	m.leased = true
	for range 2 {
		tenant, err := TenantOfRows(t.Context(), m, 1)
		require.NoError(t, err)
		require.True(t, tenant.HasDeltas)
		require.Equal(t, 1, m.confirmations)
	}
}
