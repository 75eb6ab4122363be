package main

import (
	"testing"

	"github.com/KimMachineGun/automemlimit/memlimit"
	"github.com/stretchr/testify/require"
)

func TestAContainerHasNoMoreMemoryThanItsMachine(t *testing.T) {
	unknown := func() (uint64, error) { return 0, memlimit.ErrNoLimit }
	for name, c := range map[string]struct {
		container, machine memlimit.Provider
		want               uint64
	}{
		"a small container":  {memlimit.Limit(1 << 30), memlimit.Limit(8 << 30), 1 << 30},
		"a large container":  {memlimit.Limit(64 << 30), memlimit.Limit(8 << 30), 8 << 30},
		"no container":       {unknown, memlimit.Limit(8 << 30), 8 << 30},
		"an unknown machine": {memlimit.Limit(1 << 30), unknown, 1 << 30},
	} {
		got, err := smallerLimit(c.container, c.machine)()
		require.NoError(t, err, name)
		require.Equal(t, c.want, got, name)
	}
	_, err := smallerLimit(unknown, unknown)()
	require.ErrorIs(t, err, memlimit.ErrNoLimit)
}
