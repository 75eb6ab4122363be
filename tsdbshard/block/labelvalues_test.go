package block

import (
	"fmt"
	"slices"
	"testing"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/tsdb"
	"github.com/stretchr/testify/require"
)

// indexOfPods returns 20 metrics of 1,500 pods. The later the metric, the later its pods.
func indexOfPods(tb testing.TB) (tsdb.IndexReader, []labels.Labels) {
	tb.Helper()
	var all []labels.Labels
	for metric := range 20 {
		for pod := 20 * metric; pod < 20*metric+1500; pod++ {
			pairs := []string{"__name__", fmt.Sprintf("m%02d", metric), "cluster", "one", "namespace", fmt.Sprint(pod / 50), "pod", fmt.Sprint(pod), "uid", fmt.Sprint(metric * pod)}
			if metric%5 != 0 { // the list of "odd" has several pieces
				pairs = append(pairs, "kind", []string{"odd", "late"}[metric/19])
			}
			all = append(all, labels.FromStrings(pairs...))
		}
	}
	slices.SortFunc(all, labels.Compare)
	m := &model{series: []*modelSeries{{tenant: 1, canonical: canonicalOf(all[0])}}}
	for _, ls := range all {
		m.series = append(m.series, &modelSeries{tenant: 2, canonical: canonicalOf(ls)})
	}
	data, _ := m.canonical(tb)
	c, err := OpenCanonical(fileOf(data), testCanonical)
	require.NoError(tb, err)
	index, err := c.Tenant(2).Index()
	require.NoError(tb, err)
	return index, all
}

// podSelectors select few and many series, which lie together or apart.
func podSelectors() [][]*labels.Matcher {
	m := labels.MustNewMatcher
	return [][]*labels.Matcher{
		{m(labels.MatchEqual, "__name__", "m07"), m(labels.MatchEqual, "cluster", "one")},
		{m(labels.MatchEqual, "__name__", "m10"), m(labels.MatchEqual, "namespace", "12")},
		{m(labels.MatchEqual, "cluster", "one")},
		{m(labels.MatchNotEqual, "cluster", "one")},
		{m(labels.MatchRegexp, "__name__", "m(00|03|06|09|12|15|17|19)"), m(labels.MatchRegexp, "namespace", "12|36")},
		{m(labels.MatchNotEqual, "kind", ""), m(labels.MatchNotRegexp, "pod", ".*7")},
	}
}

func TestLabelValuesAreThoseOfTheSelectedSeries(t *testing.T) {
	index, all := indexOfPods(t)
	for _, matchers := range podSelectors() {
		selected := slices.DeleteFunc(slices.Clone(all), func(ls labels.Labels) bool { return !labels.Selector(matchers).Matches(ls) })
		for _, name := range []string{"__name__", "cluster", "kind", "namespace", "pod", "uid"} {
			values := map[string]bool{}
			for _, ls := range selected {
				values[ls.Get(name)] = true
			}
			delete(values, "")
			want := sortedKeys(values)
			for _, limit := range []int{1, 1000, len(all)} {
				got, err := index.LabelValues(t.Context(), name, &storage.LabelHints{Limit: limit}, matchers...)
				require.NoError(t, err)
				require.Equal(t, want[:min(limit, len(want))], noNil(got), "%d of %s in %v", limit, name, matchers)
			}
		}
	}
}

func BenchmarkLabelValues(b *testing.B) {
	index, _ := indexOfPods(b)
	for _, matchers := range podSelectors() {
		for _, name := range []string{"namespace", "pod"} {
			b.Run(fmt.Sprint(name, matchers), func(b *testing.B) {
				for b.Loop() {
					_, err := index.LabelValues(b.Context(), name, nil, matchers...)
					require.NoError(b, err)
				}
			})
		}
	}
}
