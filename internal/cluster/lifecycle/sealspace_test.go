package lifecycle

import (
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestASealClaimsTheSpaceOfItsFile(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		r := newRig(t)
		r.close(t)
		const free = 1 << 30
		r.free = func(string) (int64, error) { return free, nil }
		var claimed atomic.Bool
		r.start(t, func(at moment) error {
			if at == momentExamined {
				claimed.Store(!r.manager.space.Spares(free))
			}
			return nil
		})
		set := r.set()
		r.write(t, early)
		_, err := r.manager.FlushAll(t.Context())
		require.NoError(t, err)
		r.seal(t, set)
		r.awaitSettled(t, set.ID)
		require.True(t, claimed.Load())
		require.True(t, r.manager.space.Spares(free))
	})
}
