package resultcache

import (
	"math"
	"testing"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/query/kernel"
	"github.com/quorate/quorate/tsdbshard"
)

// unchanging is a view whose samples never change.
type unchanging struct{}

func (unchanging) Set() quorate.ReplicaSetID                          { return 1 }
func (unchanging) SampleState(quorate.TenantID) tsdbshard.SampleState { return tsdbshard.SampleState{} }
func (unchanging) ChangedSince(quorate.TenantID, tsdbshard.SampleState) []quorate.TimeRange {
	return nil
}

// While variants are mixed, each query compares the labels of all its series.
func TestAMixtureOfVariantsEndsWhenTheOddSeriesLeavesTheRange(t *testing.T) {
	const oddUntil = 105
	run := func(p *kernel.Plan) (*kernel.Result, error) {
		r := &kernel.Result{Filled: make([]bool, p.Steps()), Variant: 1}
		for i := range r.Filled {
			r.Filled[i] = true
		}
		if p.Start <= oddUntil {
			r.Variant = math.MaxUint64
		}
		return r, nil
	}
	c := New(100_000, nil)
	for start := int64(100); start < 110; start++ {
		r, err := c.Evaluate(t.Context(), Evaluation{Tenant: 1, View: unchanging{}, Plan: &kernel.Plan{Start: start, End: start + 50, Step: 1, Window: 1}, Run: run})
		if err != nil {
			t.Fatal(err)
		}
		if mixed := kernel.MayCollide([]*kernel.Result{r}); mixed != (start <= oddUntil) {
			t.Errorf("from %d on, the variants are mixed: %t", start, mixed)
		}
	}
}
