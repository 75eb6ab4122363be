package waiting

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestTickersTickTogetherWheneverTheyStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		midnight, early := time.Now(), NewTicker(time.Second)
		require.NoError(t, For(t.Context(), 300*time.Millisecond))
		late := NewTicker(time.Second)
		for _, want := range []time.Duration{time.Second, 2 * time.Second} {
			require.Equal(t, want, (<-early.C).Sub(midnight))
			require.Equal(t, want, (<-late.C).Sub(midnight))
		}
		early.Stop()
		require.NoError(t, For(t.Context(), time.Minute))
		late.Stop()
		require.Empty(t, early.C)
		require.Len(t, late.C, 1, "a slow receiver finds one tick")
	})
}
