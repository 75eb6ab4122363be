package main

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestALargeHeapGrowsByASmallerPart(t *testing.T) {
	for live, want := range map[uint64]int{0: 50, 512 << 20: 50, 1 << 30: 25, 2 << 30: 20, 1 << 40: 20} {
		require.Equal(t, want, collectorPercent(live), "%d bytes", live)
	}
}
