package controller

import (
	"errors"
	"testing"
	"time"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/metasvc/clusterstate"
	"github.com/quorate/quorate/metasvc/metatest"
	"github.com/quorate/quorate/metasvc/replication"
)

// TestASetThatIsBusyIsToldOfItsCutAfterwards.
func TestASetThatIsBusyIsToldOfItsCutAfterwards(t *testing.T) {
	w := newWard(t, "a", "b", "c", "d")
	id := w.bucket(metatest.Hours(0, 24), "n1 n2 n3")[0]
	w.Must(t, clusterstate.BeginMembers{Set: id, Add: metatest.Node("n4", 1)})
	at := w.Must(t, clusterstate.CutBucket{Policy: 1, Now: 10 * metatest.Hour}).(clusterstate.CutBucketResult).At
	intended := func() quorate.BoundsVersion {
		s := w.state()
		return s.Sets[id].IntendedBounds(s.Buckets[1].Range)
	}
	bounds := func(_ Config, v view) ([]Action, error) { return planBounds(v), nil }
	if actions, err := w.run(bounds); len(actions) != 0 || err != nil || intended() != 2 {
		t.Fatalf("the set is busy, and %v is wanted, %v; version %d is intended", actions, err, intended())
	}
	w.Must(t, clusterstate.RequestSeal{Sets: []quorate.ReplicaSetID{id}})
	w.settle(bounds)
	set := w.state().Sets[id]
	want := quorate.Bounds{Version: 2, Range: quorate.TimeRange{Start: 0, End: at}, State: quorate.SetOpen}
	if set.Bounds != want || len(set.Members) != 4 || intended() != 2 {
		t.Errorf("the set has %+v and %d members", set.Bounds, len(set.Members))
	}
}

func TestTheSealWaitsForTheCut(t *testing.T) {
	w := newWard(t, "a", "b", "c")
	id := w.bucket(metatest.Hours(0, 24), "n1 n2 n3")[0]
	w.Must(t, clusterstate.RequestSeal{Sets: []quorate.ReplicaSetID{id}}, clusterstate.CutBucket{Policy: 1, Now: 10 * metatest.Hour})
	if actions, err := planSeal(w.view()); len(actions) != 0 || err != nil {
		t.Errorf("before the set has its new bounds %v is wanted, %v", actions, err)
	}
	w.carryOut()
	if actions, err := planSeal(w.view()); len(actions) != 1 || err != nil {
		t.Errorf("with its new bounds %v is wanted, %v", actions, err)
	}
}

func TestABusySetIsNotSealedBeforeItIsToldOfItsCut(t *testing.T) {
	w := newWard(t, "a", "b", "c", "d")
	id := w.bucket(metatest.Hours(0, 24), "n1 n2 n3")[0]
	moving := w.Must(t, clusterstate.BeginMembers{Set: id, Add: metatest.Node("n4", 1)}).(clusterstate.IntentResult).Intent
	w.Must(t, clusterstate.CutBucket{Policy: 1, Now: 10 * metatest.Hour}, clusterstate.ConfirmIntent{Set: id, Intent: moving, LogIndex: 9})
	_, err := replication.Propose[clusterstate.IntentResult](t.Context(), w, quorate.NewestFormat, clusterstate.BeginIntent{Set: id, Kind: clusterstate.IntentSeal, Term: 1, Payload: metatest.SealOf()})
	var refused *clusterstate.Refusal
	if !errors.As(err, &refused) || refused.Reason != clusterstate.ReasonBusy {
		t.Errorf("the seal was answered %v", err)
	}
	w.Must(t, clusterstate.BeginBounds{Set: id, Term: 1})
	w.carryOut()
	w.Must(t, clusterstate.BeginIntent{Set: id, Kind: clusterstate.IntentSeal, Term: 1, Payload: metatest.SealOf()})
}

// TestTheBucketAfterACutIsPendingByAnyClock: the planner's may be behind that of
// whoever cut.
func TestTheBucketAfterACutIsPendingByAnyClock(t *testing.T) {
	w := newWard(t, "a", "b", "c")
	w.bucket(metatest.Hours(0, 24), "n1 n2 n3")
	at := w.Must(t, clusterstate.CutBucket{Policy: 1, Now: 10 * metatest.Hour}).(clusterstate.CutBucketResult).At
	s := w.state()
	plan, err := PlanOnDemand(s, s.Policies[1], at, time.UnixMilli(9*metatest.Hour))
	if err != nil || !plan.Pending || plan.Range.Start != at {
		t.Errorf("the bucket is planned as %+v, %v", plan, err)
	}
}
