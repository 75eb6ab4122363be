package benchmarks

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"
	"github.com/stretchr/testify/require"
)

func TestExportersExposeTheWorkloadRoundByRound(t *testing.T) {
	const series, rounds = seriesPerTarget + 7, 2
	w, err := NewWorkload(WorkloadConfig{Series: series, Rounds: rounds, Start: time.Unix(1, 0)})
	require.NoError(t, err)
	want, got := map[float64]int{}, map[float64]int{}
	require.NoError(t, w.Each(0, series, func(_, _ int, _ int64, v float64) error { want[v]++; return nil }))
	for _, e := range w.Exporters() {
		for range rounds {
			answer, parser := httptest.NewRecorder(), expfmt.NewTextParser(model.UTF8Validation)
			e.ServeHTTP(answer, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/", nil))
			families, err := parser.TextToMetricFamilies(answer.Body)
			require.NoError(t, err)
			for _, family := range families {
				for _, m := range family.GetMetric() {
					got[m.GetUntyped().GetValue()]++
				}
			}
		}
	}
	require.Equal(t, want, got)
}
