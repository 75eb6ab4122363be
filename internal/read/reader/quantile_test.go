//go:build !skipslow

package reader_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/prometheus/model/labels"

	"github.com/quorate/quorate/internal/model/queryctx"
	. "github.com/quorate/quorate/internal/testing/testrig"
	"github.com/quorate/quorate/internal/testing/testsize"
)

// Quantiles of classic histograms equal those of Prometheus' engine, warnings included,
// whatever their buckets are like: one bound written in two ways, none, or no number.
func TestQuantilesEqualPrometheusEngine(t *testing.T) {
	t.Parallel()
	var seen agreement
	for round, bounds := range [][]string{
		{"0.1", "0.5", "1", "5", "+Inf"},
		{"0.1", "1", "1.0", "+Inf"},
		{"0.1", "1", "+Inf", "bad"},
		{"0.1", "1", "+Inf", ""},
		{"0.1", "1"},
	} {
		rng := rand.New(rand.NewPCG(testsize.Seed(t, 5), uint64(round)))
		r := NewRig(t)
		for s := range 12 {
			for _, le := range bounds {
				ls := labels.FromStrings("__name__", "x_bucket", "__type__", "histogram", "job", fmt.Sprint(s%3), "inst", fmt.Sprint(s))
				r.MustWrite(t, bucketOf(rng, labels.NewBuilder(ls).Set("le", le).Labels()))
			}
		}
		with, without := engineOf(t, prometheus.NewRegistry(), false), engineOf(t, prometheus.NewRegistry(), true)
		for _, of := range []string{
			"x_bucket", "rate(x_bucket[1m])", "sum by (le) (rate(x_bucket[1m]))", "sum by (le, job) (x_bucket)", "sum by (job) (x_bucket)",
			"sum without (inst) (x_bucket)", "sum by (le, __name__) (x_bucket)", "max by (le) (x_bucket) * 2", "(sum by (le) (x_bucket > 3))",
		} {
			for _, outer := range []string{
				"histogram_quantile(0.9, %s)", "histogram_quantile(0, %s)", "histogram_quantile(1.5, %s)", "histogram_quantile(NaN, %s)",
				"sum(histogram_quantile((0.5), %s))", "timestamp(histogram_quantile(0.5, %s))", `histogram_quantiles(%s, "q", 0.3, 0.5, 0.55)`,
			} {
				q := query{text: fmt.Sprintf(outer, of), start: At(-1200), end: At(-600), step: 15_000}
				plain := queryctx.WithoutCache(t.Context())
				seen.compare(t, q, q.run(plain, t, r, with), q.run(plain, t, r, without))
			}
		}
	}
	if seen.values < 1000 {
		t.Errorf("only %d values were compared", seen.values)
	}
}

// bucketOf returns a bucket's samples, with gaps and now and then one that is no number.
func bucketOf(rng *rand.Rand, ls labels.Labels) Metric {
	m, v := Metric{ls, nil}, 0.0
	for i := range int64(40) {
		v += float64(rng.IntN(5))
		f := Float{At(-1200 + 15*i), v}
		if rng.IntN(50) == 0 {
			f.V = math.NaN()
		}
		if rng.IntN(10) > 0 {
			m.Floats = append(m.Floats, f)
		}
	}
	return m
}
