package reader

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/model/labels"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/cluster/retry"
	"github.com/quorate/quorate/internal/testing/suitestore"
	"github.com/quorate/quorate/internal/testing/testsize"
	"github.com/quorate/quorate/internal/testing/testwait"
	"github.com/quorate/quorate/metasvc"
)

// history does at random what happens to samples: it writes, deletes, corrects, cleans,
// flushes, seals and merges them. A model gets the same writes and deletions.
type history struct {
	*rig
	model *suitestore.Model
	rng   *rand.Rand
	// start is where the first of three buckets of an hour begins.
	start int64
	// queries is how many queries a test asks after each event.
	queries int

	coming, written []oneSample
	// touched is a sample near the last change. Faults are most likely there.
	touched oneSample
}

// inHistories runs a test in several histories: on one node and on three, today and
// around 1970, where timestamps change their sign.
func inHistories(t *testing.T, seed uint64, test func(*testing.T, *history)) {
	t.Helper()
	rounds, queries := testsize.Of(4, 48), testsize.Of(4, 12)
	for round := range rounds {
		others, hourNow := 2*(round%2), now.Truncate(time.Hour)
		if round%4 >= 2 {
			hourNow = time.Unix(0, 0).UTC()
		}
		t.Run(fmt.Sprintf("round %d, %d other nodes, in %d", round, others, hourNow.Year()), func(t *testing.T) {
			h := newHistory(t, newRigOf(t, others), rand.New(rand.NewPCG(testsize.Seed(t, seed), uint64(round))), hourNow.UnixMilli())
			h.queries = queries
			test(t, h)
		})
	}
}

// newHistory begins a history two hours before a full hour: the current one, or 0.
func newHistory(t *testing.T, r *rig, rng *rand.Rand, fullHour int64) *history {
	t.Helper()
	h := &history{rig: r, model: suitestore.NewModel(), rng: rng, start: fullHour - 2*hour}
	h.coming = randomSamples(rng, h.start, fullHour+hour/2)
	if fullHour == 0 {
		r.planAround1970(t)
	}
	for _, home := range r.homes {
		home.compact = func(ctx context.Context, set quorate.ReplicaSetID) error {
			replica, err := home.replicas.Get(set)
			if err != nil {
				return err
			}
			replica.Shard().RequestCompaction()
			return retry.Do(ctx, func(ctx context.Context) error {
				if err := replica.Group().Rewrite(ctx); err != nil {
					return retry.Mark(err) // a new set may have no leader yet
				}
				return nil
			})
		}
	}
	r.keep(t)
	return h
}

// next makes one thing happen. It returns false at the end of the history.
func (h *history) next(t *testing.T) bool {
	t.Helper()
	switch n := min(len(h.coming), 150); {
	case n == 0:
		return false
	case len(h.written) == 0 || h.rng.IntN(2) == 0:
		h.write(t, h.coming[:n])
		h.coming = h.coming[n:]
	default:
		h.change(t)
	}
	return true
}

// change does something with the samples that were written.
func (h *history) change(t *testing.T) {
	t.Helper()
	from := pick(h.rng, 0, max(len(h.written)-200, 0))
	h.touched = pick(h.rng, h.written[from:]...)
	pick(h.rng, h.deleteSome, h.deleteSome, h.deleteRestart, h.correct, h.correct, h.writeLate, h.clean, h.flush, h.sealBucket)(t)
}

// write writes samples. Those that conflict with stored ones are rejected or ignored.
func (h *history) write(t *testing.T, samples []oneSample) {
	t.Helper()
	s := &sent{histograms: make(map[int]*histogram.Histogram)}
	for i, sample := range samples {
		s.metrics = append(s.metrics, metric{sample.labels, []float{sample.float}})
		s.histograms[i] = sample.histogram
	}
	if _, err := h.Append(t.Context(), h.tenant, s.request()); err != nil && quorate.KindOf(err) != quorate.Invalid {
		t.Fatal(err)
	}
	if _, err := h.model.Append(t.Context(), h.tenant, s.request()); err != nil {
		t.Fatal(err)
	}
	h.written, h.touched = append(h.written, samples...), pick(h.rng, samples...)
}

func (h *history) delete(t *testing.T, mint, maxt int64, matchers ...*labels.Matcher) {
	t.Helper()
	h.mustDelete(t, mint, maxt, matchers...)
	h.model.Delete(h.tenant, mint, maxt, matchers...)
}

// matcher returns a matcher for a label of the touched series.
func (h *history) matcher(name string) *labels.Matcher {
	return labels.MustNewMatcher(labels.MatchEqual, name, h.touched.labels.Get(name))
}

// deleteSome deletes a time range of the touched series and of some others.
func (h *history) deleteSome(t *testing.T) {
	t.Helper()
	from := h.touched.t
	if h.rng.IntN(10) == 0 {
		h.delete(t, pick(h.rng, math.MinInt64, from), pick(h.rng, math.MaxInt64, from), h.matcher("inst"))
		return
	}
	h.delete(t, from, from+h.rng.Int64N(hour/10), h.matcher(pick(h.rng, "__name__", "job", "inst")))
}

// deleteRestart deletes the sample with which a histogram began again. The next one is
// then the counter reset, although it was not when it was written.
func (h *history) deleteRestart(t *testing.T) {
	t.Helper()
	restarts := slices.DeleteFunc(slices.Clone(h.written), func(s oneSample) bool { return !s.restart })
	if len(restarts) == 0 {
		return
	}
	restart := pick(h.rng, restarts...)
	if h.touched = restart; h.rng.IntN(2) == 0 {
		h.sealBucket(t)
	}
	h.touched = restart
	h.delete(t, restart.t, restart.t, h.matcher("__name__"), h.matcher("inst"))
}

// correct replaces the touched sample, as an operator does with a wrong one.
func (h *history) correct(t *testing.T) {
	t.Helper()
	right := h.touched
	right.v++
	h.delete(t, right.t, right.t, h.matcher("__name__"), h.matcher("inst"))
	if h.rng.IntN(3) > 0 {
		h.clean(t)
	}
	h.write(t, []oneSample{right})
}

// writeLate writes samples again with other values, at the same time or a little earlier.
// In a sealed bucket they open an overlay.
func (h *history) writeLate(t *testing.T) {
	t.Helper()
	late := make([]oneSample, 1+h.rng.IntN(50))
	for i := range late {
		late[i] = pick(h.rng, h.written...)
		late[i].t = max(late[i].t-pick[int64](h.rng, 0, 1, 20_000), h.start)
		late[i].v++
	}
	h.write(t, late)
}

func (h *history) clean(t *testing.T) {
	t.Helper()
	if err := h.CleanTombstones(t.Context(), h.tenant); err != nil {
		t.Fatal(err)
	}
	h.awaitKeeper(t)
}

// flush flushes the open sets of the touched bucket, which may merge their blocks.
func (h *history) flush(t *testing.T) {
	t.Helper()
	b := h.client.Map().Bucket(1, h.touched.t)
	for shard, set := range b.Sets {
		if over := b.Overlays[shard]; over != nil {
			set = over
		}
		if replica, err := h.home(set).Get(set.ID); err == nil && replica.Sealed() == nil {
			if err := replica.Group().Flush(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
	}
}

// sealBucket seals the touched bucket. If it was sealed, that merges its overlays. The
// current bucket cannot be sealed, so an earlier one is.
func (h *history) sealBucket(t *testing.T) {
	t.Helper()
	if h.touched.t >= now.Truncate(time.Hour).UnixMilli() {
		h.touched.t -= hour
	}
	h.seal(t, h.touched.t)
	h.awaitKeeper(t)
}

// awaitKeeper waits until every sealed set is read from its file, so that a seed always
// gives the same history.
func (h *history) awaitKeeper(t *testing.T) {
	t.Helper()
	testwait.For(t, "the sealed sets to be swapped", func() bool {
		for _, set := range h.client.Map().Sets() {
			replica, err := h.home(set).Get(set.ID)
			if set.Pending || set.Sealing() != nil || set.State == metasvc.ReplicaSetSealed && (err != nil || replica.Sealed() == nil) {
				return false
			}
		}
		return true
	})
}
