package tsdbshard

import (
	"context"
	"math"
	"testing"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/kernel"
	"github.com/quorate/quorate/internal/workers"
)

// evaluate evaluates a plan over the metric a of tenant 1.
func evaluate(ctx context.Context, t failer, v *View, plan kernel.Plan) []kernel.Series {
	t.Helper()
	plan.Matchers, plan.Oldest = []*labels.Matcher{named("a")}, math.MinInt64
	result, err := v.Evaluate(ctx, 1, &plan, workers.New(1), kernel.Room{MaxValues: math.MaxInt})
	require.NoError(t, err)
	answer, err := plan.Join([]*kernel.Result{result})
	require.NoError(t, err)
	return answer.Series
}

func TestACorrectedSampleDoesNotHideNewerOnes(t *testing.T) {
	for _, restarts := range []bool{false, true} {
		for _, corrected := range []int64{10, 58} { // before the window, and in it
			r := newRig(t, t.TempDir(), openRange(0, 100))
			for at := range int64(61) {
				r.write(oneFloat(at, float64(at)))
			}
			r.delete(corrected, corrected, named("a"))
			r.shard.RequestCompaction()
			r.flush()
			require.Empty(t, r.shard.st.tombstones)
			if restarts {
				r.reopen()
			}
			r.write(oneFloat(corrected, 7))
			v := r.view()
			got := evaluate(t.Context(), t, v, kernel.Plan{Start: 60, End: 60, Step: 1, Window: 5})
			v.Close()
			require.Len(t, got, 1, "corrected at %d, restart: %t", corrected, restarts)
			require.Equal(t, []float64{60}, got[0].Values, "corrected at %d, restart: %t", corrected, restarts)
		}
	}
}
