//go:build moving

package e2e

import (
	"encoding/json"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/common/model"
	"github.com/stretchr/testify/require"
)

// boundedQuery is a range query whose answers may differ by a bound. Its $c selects the clusters.
type boundedQuery struct {
	promql string
	bound  float64 // of each value; 0 demands the same bits
}

// queryGroup is queries over one stretch of the history.
type queryGroup struct {
	name     string
	tenant   string
	clusters string // a regular expression
	over     stretch
	step     time.Duration
	// resolution is the coarsest that Thanos may read. It extends the lookback of both servers.
	resolution time.Duration
	queries    []boundedQuery
}

// compare asks the source and Quorate. Both must have the same series, with points at the same steps.
func (g queryGroup) compare(t *testing.T, source, quorate string, start time.Time) {
	t.Helper()
	for _, q := range g.queries {
		asked := params("query", strings.ReplaceAll(q.promql, "$c", fmt.Sprintf("cluster=~%q", g.clusters)),
			"start", seconds(start.Add(g.over.from)), "end", seconds(start.Add(g.over.to)), "step", fmt.Sprint(g.step.Seconds()))
		if g.resolution > 0 {
			asked.Set("max_source_resolution", g.resolution.String())
			asked.Set("lookback_delta", g.resolution.String())
		}
		want, got := g.ask(t, source, asked, start), g.ask(t, quorate, asked, start)
		require.NotEmpty(t, want, "the source finds nothing for %s", q.promql)
		worst, beyond := worstDifference(want, got, q.bound)
		if beyond == 0 {
			t.Logf("%s: %d values differ by up to %.4g, of %.4g allowed", q.promql, len(want), worst.size, q.bound)
			continue
		}
		t.Errorf("%s: %d of %d values differ by more than %.4g, most of all %s at %s: got %s, want %s", q.promql, beyond, len(want), q.bound,
			worst.series, dayAndTime(worst.at), valueOrNothing(got, worst.answerKey), valueOrNothing(want, worst.answerKey))
	}
}

// answerKey names a number in an answer: a float, or the count, sum or a bucket of a histogram.
type answerKey struct {
	series string
	at     time.Duration
}

func (g queryGroup) ask(t *testing.T, base string, asked url.Values, start time.Time) map[answerKey]float64 {
	t.Helper()
	status, text := sendAs(t.Context(), http.MethodGet, base+"/api/v1/query_range?"+asked.Encode(), g.tenant, nil)
	require.Equal(t, http.StatusOK, status, "%s of %s: %.500s", asked.Get("query"), base, text)
	var a struct{ Data struct{ Result model.Matrix } }
	require.NoError(t, json.Unmarshal([]byte(text), &a))
	numbers := map[answerKey]float64{}
	for _, s := range a.Data.Result {
		name := s.Metric.String()
		for _, p := range s.Values {
			numbers[answerKey{name, p.Timestamp.Time().Sub(start)}] = float64(p.Value)
		}
		for _, p := range s.Histograms {
			at := p.Timestamp.Time().Sub(start)
			numbers[answerKey{name + " count", at}] = float64(p.Histogram.Count)
			numbers[answerKey{name + " sum", at}] = float64(p.Histogram.Sum)
			for _, b := range p.Histogram.Buckets {
				numbers[answerKey{fmt.Sprint(name, " bucket ", b.Upper), at}] = float64(b.Count)
			}
		}
	}
	return numbers
}

type answerDifference struct {
	answerKey
	size float64 // infinite if only one answer has a number
}

// worstDifference returns the largest difference, and how many are beyond a bound.
func worstDifference(want, got map[answerKey]float64, bound float64) (worst answerDifference, beyond int) {
	note := func(key answerKey, size float64) {
		if size > bound {
			beyond++
		}
		if size > worst.size || size == worst.size && key.at < worst.at {
			worst = answerDifference{key, size}
		}
	}
	for key, w := range want {
		g, found := got[key]
		switch {
		case !found || math.IsNaN(w) != math.IsNaN(g):
			note(key, math.Inf(1))
		case w != g && !math.IsNaN(w):
			note(key, math.Abs(w-g))
		}
	}
	for key := range got {
		if _, wanted := want[key]; !wanted {
			note(key, math.Inf(1))
		}
	}
	return worst, beyond
}

func valueOrNothing(numbers map[answerKey]float64, key answerKey) string {
	if v, found := numbers[key]; found {
		return fmt.Sprint(v)
	}
	return "nothing"
}
