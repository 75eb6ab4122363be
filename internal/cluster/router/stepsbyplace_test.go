package router

import (
	"math"
	"slices"
	"testing"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/query/kernel"
)

// A window that reaches over the border of two buckets is evaluated over both, and one
// that lies in a shard with late samples over it as well.
func TestStepsAreEvaluatedWhereTheirWindowLies(t *testing.T) {
	p := &pinned{}
	for bucket := range 3 {
		for range 2 {
			s := pinnedShard{
				base: &remoteLayer{}, bucket: quorate.BucketID(bucket + 1), oldest: math.MinInt64,
				times: quorate.TimeRange{Start: int64(bucket) * 100, End: int64(bucket+1) * 100},
			}
			p.shards = append(p.shards, s)
		}
	}
	p.shards[5].overlay = &remoteLayer{}
	plan := &kernel.Plan{Start: 0, End: 400, Step: 10, Window: 20}
	want := []stepRun{{0, 9, 0}, {10, 11, merged}, {12, 19, 2}, {20, 31, merged}}
	if got := p.stepsByPlace(plan); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	for i := range p.shards {
		p.shards[i].oldest = 150
	}
	want = []stepRun{{15, 19, 2}, {20, 31, merged}}
	if got := p.stepsByPlace(plan); !slices.Equal(got, want) {
		t.Errorf("with samples hidden: got %v, want %v", got, want)
	}
	if got := (&pinned{}).stepsByPlace(plan); got != nil {
		t.Errorf("of nothing: %v", got)
	}
}

func BenchmarkStepsByPlace(b *testing.B) {
	p := &pinned{}
	for day := range int64(400) {
		for range 2 {
			p.shards = append(p.shards, pinnedShard{
				base: &remoteLayer{}, bucket: quorate.BucketID(day + 1), oldest: math.MinInt64,
				times: quorate.TimeRange{Start: day * 86_400_000, End: (day + 1) * 86_400_000},
			})
		}
	}
	plan := &kernel.Plan{End: 400 * 86_400_000, Step: 400 * 86_400_000 / 11_000, Window: 300_000}
	for b.Loop() {
		p.stepsByPlace(plan)
	}
}
