package writer_test

import (
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/quorate/quorate"
	. "github.com/quorate/quorate/internal/testing/testrig"
	"github.com/quorate/quorate/internal/testing/testwait"
	"github.com/quorate/quorate/internal/wire"
	"github.com/quorate/quorate/metasvc"
)

// hangingSeal is a rig with a bucket whose seal does not end, and a clock to set.
func hangingSeal(t *testing.T) (r *Rig, k *Keeper, passed *atomic.Int64) {
	t.Helper()
	r = NewRig(t)
	k = r.Keep(t)
	passed = new(atomic.Int64)
	r.Now = func() time.Time { return Now.Add(time.Duration(passed.Load())) }
	k.Hold("judge", true)
	r.AskForSeal(t, At(-3600))
	testwait.For(t, "the shards to be sealed in their logs", func() bool {
		return !slices.ContainsFunc(r.Client.Map().Bucket(1, At(-3600)).Sets, func(s *metasvc.ReplicaSet) bool { return len(s.Reports) == 0 })
	})
	return r, k, passed
}

// A large day is sealed for minutes. Who sends fresh samples besides late ones does not
// wait for that, and who has late ones alone loses none.
func TestProtocol15ALongSealHoldsUpNoFreshSamples(t *testing.T) {
	r, k, passed := hangingSeal(t)
	l := labels.FromStrings("__name__", "m")
	late := Metric{l, []Float{{At(-3600), 1}}}
	type answer struct {
		result wire.WriteResult
		err    error
	}
	first := make(chan answer, 1)
	go func() {
		result, err := r.Append(t.Context(), r.Tenant, (&Sent{Metrics: []Metric{{l, []Float{{At(-3500), 2}, {At(0), 3}}}}}).Request())
		first <- answer{result, err}
	}()
	tries := func() float64 { return r.MetricValue(t, "retries_total") }
	testwait.For(t, "a few tries", func() bool { return tries() > 2 })
	passed.Store(int64(3 * time.Second))
	a := <-first
	if quorate.KindOf(a.err) != quorate.Invalid || !strings.Contains(a.err.Error(), "being sealed") || a.result.Floats != 1 || a.result.Refused != 1 {
		t.Errorf("got %+v, %v; want the fresh row stored and the late one refused", a.result, a.err)
	}

	before := tries()
	if _, _, err := r.Write(t, Metric{l, []Float{{At(-3500), 2}, {At(1), 4}}}); quorate.KindOf(err) != quorate.Invalid || tries() != before+1 {
		t.Errorf("the next request got %v after %v tries; want it refused without waiting again", err, tries()-before)
	}
	backfill := (&Sent{Metrics: []Metric{late, {l, []Float{{At(2), 5}}}}}).Request()
	backfill.Backfill = true
	for name, in := range map[string]*wire.WriteRequest{"late samples alone": (&Sent{Metrics: []Metric{late}}).Request(), "an import": backfill} {
		result, err := r.Append(t.Context(), r.Tenant, in)
		var e *quorate.Error
		if !errors.As(err, &e) || e.Kind != quorate.Unavailable || e.RetryAfter != 5*time.Second || result.Refused != 0 {
			t.Errorf("%s: got %+v, %v; want Unavailable, with a time to retry after", name, result, err)
		}
	}
	k.Hold("judge", false)
	r.TouchMap(t)
	testwait.For(t, "the end of the seal", func() bool {
		_, _, err := r.Write(t, late)
		return err == nil
	})
	Expect(t, r.Read(t, Named("m")), `{__name__="m"}: -3600=1 0=3 1=4 2=5`)
}

func TestAnExemplarWaitsForNoSeal(t *testing.T) {
	r, _, _ := hangingSeal(t)
	in := (&Sent{Metrics: []Metric{{labels.FromStrings("__name__", "m"), []Float{{At(0), 1}}}}}).Request()
	in.Exemplars = []wire.RequestExemplar{{Timestamp: At(-3600)}, {Timestamp: At(0)}}
	in.Series[0].ExemplarEnd = 2
	result, err := r.Append(t.Context(), r.Tenant, in)
	if err != nil || result.Floats != 1 || result.Exemplars != 1 || result.RefusedExemplars != 1 {
		t.Errorf("got %+v, %v; want the late exemplar alone left out", result, err)
	}
}

func TestAWriteWaitsForASealThatIsUnderWay(t *testing.T) {
	r := NewRig(t)
	k := r.Keep(t)
	l := labels.FromStrings("__name__", "m")
	r.MustWrite(t, Metric{l, []Float{{At(-3600), 1}}})
	k.Hold("judge", true)
	r.AskForSeal(t, At(-3600))
	testwait.For(t, "the shards to be sealed in their logs", func() bool {
		return !slices.ContainsFunc(r.Client.Map().Bucket(1, At(-3600)).Sets, func(s *metasvc.ReplicaSet) bool { return len(s.Reports) == 0 })
	})
	applied := appliedIn(t, r, At(-3600))
	done := make(chan error, 1)
	go func() {
		_, err := r.Append(t.Context(), r.Tenant, (&Sent{Metrics: []Metric{{l, []Float{{At(-3500), 2}, {At(0), 3}}}}}).Request())
		done <- err
	}()
	testwait.For(t, "a few tries", func() bool { return r.MetricValue(t, "retries_total") > 4 })
	select {
	case err := <-done:
		t.Fatalf("the write ended with %v while the seal was under way", err)
	default:
	}
	Expect(t, r.Read(t, Named("m")), `{__name__="m"}: -3600=1 0=3`) // the other bucket's is stored
	if got := appliedIn(t, r, At(-3600)); got != applied {
		t.Errorf("tries that must fail went through the log: index %d, was %d", got, applied)
	}
	k.Hold("judge", false)
	r.TouchMap(t) // shows the keeper another map
	if err := <-done; err != nil {
		t.Fatal(err)
	}
	Expect(t, r.Read(t, Named("m")), `{__name__="m"}: -3600=1 -3500=2 0=3`)
}

// appliedIn adds up the applied indexes of a bucket's shards.
func appliedIn(t testing.TB, r *Rig, ts int64) (sum uint64) {
	t.Helper()
	for _, set := range r.Client.Map().Bucket(1, ts).Sets {
		replica, err := r.Replicas.Get(set.ID)
		if err != nil {
			t.Fatal(err)
		}
		sum += replica.Group().Status().AppliedIndex
	}
	return sum
}

func TestAWriteGivesUpOnASealAtItsDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewRig(t)
		k := r.Keep(t)
		k.Hold("judge", true)
		r.AskForSeal(t, At(-3600))
		testwait.For(t, "the shards to be sealed in their logs", func() bool {
			return !slices.ContainsFunc(r.Client.Map().Bucket(1, At(-3600)).Sets, func(s *metasvc.ReplicaSet) bool { return len(s.Reports) == 0 })
		})
		r.SetWriteTimeout(PartTimeout)
		result, _, err := r.Write(t, Metric{labels.FromStrings("__name__", "m"), []Float{{At(-3600), 1}, {At(0), 2}}})
		if quorate.KindOf(err) != quorate.Unavailable || result.Floats != 1 {
			t.Errorf("got %+v, %v; want the current row stored and Unavailable", result, err)
		}
	})
}
