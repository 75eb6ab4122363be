package wire

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAGuardIsTheLastSectionOfABatchWithRows(t *testing.T) {
	guarded := goldenBatch()
	guarded.Guard = GuardMarkers | GuardFirsts
	data := guarded.Append(nil)
	require.Equal(t, append(goldenBatch().Append(nil), 6, 5), data)

	var b Batch
	require.NoError(t, b.Decode(data))
	require.Empty(t, difference(guarded, &b))
	require.NoError(t, b.Decode(goldenBatch().Append(nil)))
	require.Zero(t, b.Guard, "the next batch does not inherit it")
	for _, section := range [][]byte{{6}, {6, 0}, {6, 8}} {
		require.ErrorIs(t, b.Decode(append(goldenBatch().Append(nil), section...)), ErrCorrupt)
	}

	empty := (&Batch{Tenant: 1, Guard: GuardAll}).Append(nil)
	require.NoError(t, b.Decode(empty))
	require.ErrorIs(t, b.Decode(append(empty, 6, 1)), ErrCorrupt)
}
