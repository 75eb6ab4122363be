package writer

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestAllRequestsShareTheWaitForASet(t *testing.T) {
	var w waits
	later := now.Add(time.Minute)
	require.Equal(t, now, w.note(1, now))
	require.Equal(t, now, w.note(forRoom, now))
	require.Equal(t, later, w.note(2, later))
	w.foundRoom()
	require.Equal(t, now, w.note(1, later))
	require.Equal(t, later, w.note(forRoom, later))

	forgotten := later.Add(waitMemory + 1)
	require.Equal(t, forgotten, w.note(1, forgotten))
	require.Len(t, w.sets, 1)
}
