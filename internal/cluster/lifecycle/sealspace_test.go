package lifecycle

import (
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestASealClaimsTheSpaceOfItsFile(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.close(t)
	var claimed atomic.Int64
	r.start(t, func(at moment) error {
		if at == momentExamined {
			claimed.Store(r.manager.space.claimed.Load())
		}
		return nil
	})
	set := r.set()
	r.write(t, early)
	_, err := r.manager.FlushAll(t.Context())
	require.NoError(t, err)
	r.seal(t, set)
	r.awaitSettled(t, set.ID)
	require.Positive(t, claimed.Load())
	require.Zero(t, r.manager.space.claimed.Load())
}

func TestTheClaimsOfSealsAddUp(t *testing.T) {
	s := &space{limits: SpaceLimits{Full: 100}}
	s.free.Store(1000)
	release := s.claim(400)
	s.claim(400)
	require.False(t, s.spares(150))
	release()
	require.True(t, s.spares(150))
}
