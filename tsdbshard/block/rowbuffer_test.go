package block

import (
	"io"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestATenantWhoseRowsNeedSeveralParts(t *testing.T) {
	list := sortedByLabels(benchData(t, 2*rowBufferPart/benchLabels(0, 0).Len(), 0))
	f, written := onDisk(t, func(w io.Writer) (Summary, error) { return writeBenchCanonical(w, list, 1) })
	verified, err := Verify(t.Context(), f, int64(written.Bytes))
	require.NoError(t, err)
	require.Equal(t, written, verified)
	require.Len(t, list, int(verified.Series))
}
