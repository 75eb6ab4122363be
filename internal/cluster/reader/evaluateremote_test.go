package reader

import (
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/query/kernel"
)

func TestEvaluationsSideBySideGiveBackWhatEachHasReceived(t *testing.T) {
	r := newHistory(t, newRigOf(t, 2), rand.New(rand.NewPCG(3, 3)), now.Truncate(time.Hour).UnixMilli())
	r.write(t, r.coming)
	opened, err := r.Querier(t.Context(), r.tenant, at(-7200), at(0))
	require.NoError(t, err)
	defer opened.Close()
	q := opened.(*querier)
	before := q.pinned.remoteBytes.Load()
	var other sync.Once // another reader of the query receives meanwhile
	plan := &kernel.Plan{Matchers: []*labels.Matcher{named("latency")}, Start: at(-3600), End: at(0), Step: 60_000, Function: kernel.Rate, Window: hour}
	_, err = q.Evaluate(t.Context(), plan, kernel.Room{MaxValues: 1e6, Take: func(int) error {
		other.Do(func() { q.pinned.remoteBytes.Add(-7) })
		return nil
	}})
	require.NoError(t, err)
	require.Equal(t, before-7, q.pinned.remoteBytes.Load())
}
