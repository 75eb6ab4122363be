package reader

import (
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/testing/testwait"
	"github.com/quorate/quorate/internal/wire"
	"github.com/quorate/quorate/metasvc"
)

// hangingSeal is a rig with a bucket whose seal does not end, and a clock to set.
func hangingSeal(t *testing.T) (r *rig, k *keeper, passed *atomic.Int64) {
	t.Helper()
	r = newRig(t)
	k = r.keep(t)
	passed = new(atomic.Int64)
	r.now = func() time.Time { return now.Add(time.Duration(passed.Load())) }
	k.stop("judge", true)
	r.askForSeal(t, at(-3600))
	testwait.For(t, "the shards to be sealed in their logs", func() bool {
		return !slices.ContainsFunc(r.client.Map().Bucket(1, at(-3600)).Sets, func(s *metasvc.ReplicaSet) bool { return len(s.Reports) == 0 })
	})
	return r, k, passed
}

// A large day is sealed for minutes. Who sends fresh samples besides late ones does not
// wait for that, and who has late ones alone loses none.
func TestProtocol15ALongSealHoldsUpNoFreshSamples(t *testing.T) {
	r, k, passed := hangingSeal(t)
	l := labels.FromStrings("__name__", "m")
	late := metric{l, []float{{at(-3600), 1}}}
	type answer struct {
		result wire.WriteResult
		err    error
	}
	first := make(chan answer, 1)
	go func() {
		result, err := r.Append(t.Context(), r.tenant, (&sent{metrics: []metric{{l, []float{{at(-3500), 2}, {at(0), 3}}}}}).request())
		first <- answer{result, err}
	}()
	tries := func() float64 { return r.metric(t, "retries_total") }
	testwait.For(t, "a few tries", func() bool { return tries() > 2 })
	passed.Store(int64(3 * time.Second))
	a := <-first
	if quorate.KindOf(a.err) != quorate.Invalid || !strings.Contains(a.err.Error(), "being sealed") || a.result.Floats != 1 || a.result.Refused != 1 {
		t.Errorf("got %+v, %v; want the fresh row stored and the late one refused", a.result, a.err)
	}

	before := tries()
	if _, _, err := r.write(t, metric{l, []float{{at(-3500), 2}, {at(1), 4}}}); quorate.KindOf(err) != quorate.Invalid || tries() != before+1 {
		t.Errorf("the next request got %v after %v tries; want it refused without waiting again", err, tries()-before)
	}
	backfill := (&sent{metrics: []metric{late, {l, []float{{at(2), 5}}}}}).request()
	backfill.Backfill = true
	for name, in := range map[string]*wire.WriteRequest{"late samples alone": (&sent{metrics: []metric{late}}).request(), "an import": backfill} {
		result, err := r.Append(t.Context(), r.tenant, in)
		var e *quorate.Error
		if !errors.As(err, &e) || e.Kind != quorate.Unavailable || e.RetryAfter != 5*time.Second || result.Refused != 0 {
			t.Errorf("%s: got %+v, %v; want Unavailable, with a time to retry after", name, result, err)
		}
	}
	k.stop("judge", false)
	r.do(t)
	testwait.For(t, "the end of the seal", func() bool {
		_, _, err := r.write(t, late)
		return err == nil
	})
	expect(t, r.read(t, named("m")), `{__name__="m"}: -3600=1 0=3 1=4 2=5`)
}

func TestAnExemplarWaitsForNoSeal(t *testing.T) {
	r, _, _ := hangingSeal(t)
	in := (&sent{metrics: []metric{{labels.FromStrings("__name__", "m"), []float{{at(0), 1}}}}}).request()
	in.Exemplars = []wire.RequestExemplar{{Timestamp: at(-3600)}, {Timestamp: at(0)}}
	in.Series[0].ExemplarEnd = 2
	result, err := r.Append(t.Context(), r.tenant, in)
	if err != nil || result.Floats != 1 || result.Exemplars != 1 || result.RefusedExemplars != 1 {
		t.Errorf("got %+v, %v; want the late exemplar alone left out", result, err)
	}
}
