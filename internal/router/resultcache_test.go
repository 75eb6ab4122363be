package router

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/prometheus/model/labels"

	"github.com/quorate/quorate/internal/answering"
)

// Dashboards ask again and again for a range that moves on, while samples arrive, early
// and late, and others are deleted or sealed.
func TestProtocol26AnswersWithTheResultCacheAreThoseWithout(t *testing.T) {
	rounds := 3
	if os.Getenv("QUORATE_SOAK") == "1" {
		rounds = 100
	}
	seen := agreement{cached: true}
	known := 0
	for round := range rounds {
		others := 2 * (round % 3 / 2)
		t.Run(fmt.Sprintf("round %d, %d other nodes", round, others), func(t *testing.T) {
			rng := rand.New(rand.NewPCG(26, uint64(round)))
			r := newRigOf(t, others)
			engine := engineOf(t, prometheus.NewRegistry(), false)
			if others == 0 {
				r.keep(t)
			}
			var panels []query
			for range 12 {
				q := randomQuery(rng)
				q.step = pick[int64](rng, 15_000, 60_000)
				panels = append(panels, q)
			}
			for part := range slices.Chunk(randomRows(rng), 150) {
				r.writeRows(t, part)
				if others == 0 && rng.IntN(12) == 0 {
					ageRandomly(t, r, rng)
				}
				for range 4 {
					q := panels[rng.IntN(len(panels))]
					q.end = part[len(part)-1].floats[0].t / q.step * q.step
					q.start = q.end - pick[int64](rng, 10, 40, 120)*q.step
					seen.compare(t, q, q.run(t.Context(), t, r, engine), q.run(answering.WithoutCache(t.Context()), t, r, engine))
				}
			}
			for _, of := range r.registries {
				known += counterOf(t, of, "quorate_query_steps_total", "cache")
			}
		})
	}
	t.Logf("%d queries, %d values, %d of them other in the last bits of a sum; %d steps were known", seen.queries, seen.values, seen.rounded, known)
	if known < 1000 {
		t.Error("hardly anything came from the cache")
	}
}

// A query that fails after its first part came from the cache fails as it does without.
func TestAQueryOverTheResultCacheFailsAsItDoesWithout(t *testing.T) {
	r := newRig(t)
	r.mustWrite(t, manySeries(100, at(-60))...)
	engine := engineOf(t, prometheus.NewRegistry(), false)
	q := query{text: `label_replace(m, "a", "b", "c", "(")`, start: at(-120), end: at(0), step: 15_000}
	var failures []string
	for range 3 {
		failures = append(failures, fmt.Sprint(q.run(t.Context(), t, r, engine).Err))
	}
	if failures[0] != failures[2] || failures[0] == "<nil>" {
		t.Errorf("it fails with %q, and then with %q", failures[0], failures[2])
	}
}

// rate says that a metric may be no counter if it has a value at one of the steps, even
// if a comparison drops that value.
func TestTheResultCacheKeepsAnnotationsByStep(t *testing.T) {
	r := newRig(t)
	r.mustWrite(t, metric{labels.FromStrings("__name__", "level"), []float{{at(-600), 1}, {at(-590), 2}}})
	engine := engineOf(t, prometheus.NewRegistry(), false)
	for _, text := range []string{"rate(level[1m])", "rate(level[1m]) < 0", "sum(rate(level[1m]) < 0)"} {
		for _, c := range []struct {
			start, end int64
			infos      int
		}{{-900, -300, 1}, {-900, -300, 1}, {-480, -300, 0}, {-480, -240, 0}, {-600, -240, 1}, {-600, -180, 1}} {
			q := query{text: text, start: at(c.start), end: at(c.end), step: 15_000}
			if got := q.run(t.Context(), t, r, engine); len(got.Warnings) != c.infos {
				t.Errorf("%s from %d to %d has the annotations %v, want %d", text, c.start, c.end, got.Warnings, c.infos)
			}
		}
	}
}
