package backlog

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/wire"
)

func TestABacklogHasOnlyOldSamples(t *testing.T) {
	require.True(t, onlyBefore(&wire.WriteRequest{Timestamps: []int64{1, 4}}, 5))
	require.False(t, onlyBefore(&wire.WriteRequest{Timestamps: []int64{1, 5}}, 5))
	require.False(t, onlyBefore(&wire.WriteRequest{Timestamps: []int64{1}, Newest: 5}, 5), "another part is fresh")
	require.False(t, onlyBefore(&wire.WriteRequest{}, 5), "metadata alone")
}

func BenchmarkAFreshRequest(b *testing.B) {
	request := &wire.WriteRequest{Timestamps: slices.Repeat([]int64{9}, 2000)}
	for b.Loop() {
		onlyBefore(request, 5)
	}
}
