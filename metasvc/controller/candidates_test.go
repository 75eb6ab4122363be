package controller

import (
	"testing"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/metasvc/clusterstate"
	"github.com/quorate/quorate/metasvc/metatest"
)

// The candidates of a policy are listed once for all its sets. No set may change them for the next.
func TestATargetDoesNotDependOnEarlierQuestions(t *testing.T) {
	w := newWard(t, "a", "b", "c", "a", "b", "c")
	w.Must(t, clusterstate.CreatePolicy{Policy: metatest.Policy("zoned", func(p *clusterstate.PolicySpec) { p.Zones = []string{"a"} })},
		clusterstate.PlanBucket{Policy: 2, Range: metatest.Hours(0, 24), HashVersion: 1, Placement: metatest.NodesOf("n1", "n4", "n1 n4")})
	w.bucket(metatest.Hours(0, 24), "n1 n2 n3", "n4 n5 n6", "n2 n3 n4")
	w.silent["n2"], w.space["n5"] = true, SpaceLow
	v := w.view()
	shared, targets := newMoves(w.cfg, v), make(map[quorate.NodeID]bool)
	for _, set := range clusterstate.ByKey(v.state.Sets) {
		for _, member := range set.Members {
			got, possible := shared.target(set, member)
			if want, wantPossible := newMoves(w.cfg, v).target(set, member); got != want || possible != wantPossible {
				t.Errorf("replica %d of set %d goes to %s (%t), want %s (%t)", member.Replica, set.ID, got, possible, want, wantPossible)
			}
			targets[got] = true
		}
	}
	if len(targets) < 3 {
		t.Errorf("the only targets are %v", targets)
	}
}
