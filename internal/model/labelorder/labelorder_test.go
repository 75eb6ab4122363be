package labelorder

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/stretchr/testify/require"
)

type row struct {
	Labels   labels.Labels
	position int
}

func labelsOf(r *row) labels.Labels { return r.Labels }

func TestSeriesAreSortedAsPrometheusComparesLabelsAndEqualOnesKeepTheirOrder(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 1))
	for round := range 40 {
		parts := []string{"", "a", "b", "\x01", "ö", strings.Repeat("a", 300), "\x00"}[:2+round%6]
		rows := make([]row, rng.IntN(8*minRadixSeries))
		for i := range rows {
			b := labels.NewBuilder(labels.EmptyLabels())
			for _, name := range []string{"a", "aa", "b"} {
				b.Set(name, parts[rng.IntN(len(parts))]+parts[rng.IntN(len(parts))])
			}
			rows[i] = row{b.Labels(), i}
		}
		want := slices.Clone(rows)
		slices.SortStableFunc(want, func(a, b row) int { return labels.Compare(a.Labels, b.Labels) })
		Sort(rows, labelsOf)
		require.Equal(t, want, rows, "round %d", round)
	}
}

func BenchmarkSort(b *testing.B) {
	rng, rows := rand.New(rand.NewPCG(1, 1)), make([]row, 4000)
	for i := range rows {
		rows[i].Labels = labels.FromStrings("cluster", "prod-1", "namespace", fmt.Sprint("team-", rng.IntN(40)), "pod", fmt.Sprintf("app-7d9f8b6c5-%x", rng.Uint32()))
	}
	for b.Loop() {
		Sort(slices.Clone(rows), labelsOf)
	}
}
