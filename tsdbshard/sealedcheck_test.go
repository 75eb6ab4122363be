package tsdbshard

import (
	"context"
	"math"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/query/kernel"
	"github.com/quorate/quorate/internal/query/workers"
	"github.com/quorate/quorate/internal/wire"
)

func TestAWindowOverTheWholeSetReadsNoSampleUnlessSummariesAreWrong(t *testing.T) {
	r := newRig(t, t.TempDir(), openRange(0, 1000))
	for at := range int64(1000) {
		r.write(oneFloat(at, float64(at%7)))
	}
	r.seal(wire.Seal{Intent: 1})
	s := r.canonical(nil)
	defer s.Close()
	paced := 0
	pace := func(_ context.Context, bytes int) error { paced += bytes; return nil }
	require.NoError(t, s.ScrubSummaries(t.Context(), pace))
	require.Positive(t, paced)
	paced = 0
	require.NoError(t, s.ScrubSummaries(t.Context(), pace))
	require.Zero(t, paced, "once is enough")

	f, err := os.OpenFile(s.path(), os.O_WRONLY, 0)
	require.NoError(t, err)
	_, err = f.WriteAt([]byte("in the samples"), 60)
	require.NoError(t, err)
	require.NoError(t, f.Close())
	highest := func() (*kernel.Result, error) {
		v, err := s.View(nil)
		require.NoError(t, err)
		defer v.Close()
		plan := kernel.Plan{Start: 1000, End: 1000, Step: 1, Window: 2000, Function: kernel.MaxOverTime, Oldest: math.MinInt64}
		plan.Matchers = append(plan.Matchers, named("a"))
		return v.Evaluate(t.Context(), 1, &plan, workers.New(1), kernel.Room{MaxValues: math.MaxInt})
	}
	result, err := highest()
	require.NoError(t, err)
	require.Equal(t, []float64{6}, result.Rows[0].Values)

	s.summariesChecked.Store(false)
	require.ErrorIs(t, s.ScrubSummaries(t.Context(), pace), ErrDamaged)
	_, err = highest()
	require.ErrorContains(t, err, "samples page 0")
}
