package controller

import (
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/metasvc/clusterstate"
	"github.com/quorate/quorate/metasvc/metatest"
)

func TestTheLastNodeLowersNoRetentionAndNothingByAnAbsentSetting(t *testing.T) {
	w := newWard(t, "a", "b")
	w.Must(t, clusterstate.RemoveNode{Node: metatest.Node("n2", 1)})
	const year = 365 * 24 * time.Hour
	configure := func(retention time.Duration, replicas int, absent bool) clusterstate.PolicySpec {
		t.Helper()
		w.cfg.DefaultPolicy = metatest.Policy(clusterstate.DefaultPolicyName, func(p *clusterstate.PolicySpec) { p.Retention, p.Replicas = retention, replicas })
		w.cfg.RetentionAbsent, w.cfg.ReplicasAbsent = absent, absent
		if _, err := w.run(func(cfg Config, v view) ([]Action, error) { return planPolicy(cfg, v), nil }); err != nil {
			t.Fatal(err)
		}
		return w.state().Policies[1].PolicySpec
	}
	configure(year, 3, false)
	if p := configure(48*time.Hour, 1, true); p.Retention != year || p.Replicas != 3 {
		t.Errorf("absent settings made the policy %+v", p)
	}
	if got, want := w.cfg.keptValues(w.state()), []string{"buckets.retention: 1y", "buckets.replicas: 3"}; !slices.Equal(got, want) {
		t.Errorf("the warning names %q, want %q", got, want)
	}
	if p := configure(48*time.Hour, 1, false); p.Retention != year || p.Replicas != 1 {
		t.Errorf("given settings made the policy %+v", p)
	}
	if p := configure(2*year, 1, true); p.Retention != 2*year || w.cfg.keptValues(w.state()) != nil {
		t.Errorf("a longer default made the policy %+v", p)
	}
}

func TestANewPolicyWaitsForTheFormatOfItsValues(t *testing.T) {
	for other, want := range map[quorate.Format]time.Duration{quorate.NewestFormat: time.Hour, clusterstate.ArchiveFormat - 1: 0} {
		w := newFormatWard(t, quorate.NewestFormat, other)
		w.cfg.DefaultPolicy = metatest.Policy("new", func(p *clusterstate.PolicySpec) { p.LocalFor = time.Hour })
		actions := planPolicy(w.cfg, w.view())
		if len(actions) == 0 {
			w.settle(planFormats)
			actions = planPolicy(w.cfg, w.view())
		}
		if len(actions) != 1 || actions[0].Command.(clusterstate.CreatePolicy).Policy.LocalFor != want {
			t.Errorf("with a node of format %d, the actions are %+v", other, actions)
		}
	}
}
