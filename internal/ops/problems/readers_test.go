package problems

import (
	"slices"
	"testing"
	"time"

	"github.com/quorate/quorate"
)

func only(tenant quorate.TenantID) func(...quorate.TenantID) bool {
	return func(of ...quorate.TenantID) bool { return of[0] == tenant }
}

func TestEachOfManyTenantsKnowsSinceWhen(t *testing.T) {
	var w Watch
	p := picture(t)
	begun := p.Now
	p.Tenants = limited(begun, 0, 999)
	var found []Problem
	for range 2 {
		found, _ = Find(p)
		found = w.Note(p.Now, found)
		p.Now = p.Now.Add(time.Second)
	}
	if own := ForTenants(found, only(777)); len(own) != 1 || own[0].Tenant != "t777" || !own[0].Since.Equal(begun) || own[0].Command != "" {
		t.Errorf("its problems are %+v", own)
	}
	if events := w.Events(9, func(e Event) bool { return e.TenantID == 777 }); len(events) != 1 {
		t.Errorf("its events are %+v", events)
	}
	if events := w.Events(50, nil); len(events) != 50 || !slices.ContainsFunc(events, func(e Event) bool { return e.Problem == "unsealed" }) {
		t.Error("the tenants have displaced an event of the cluster")
	}
}

func TestTenantsLearnThatTheClusterIsBrokenButNotWhy(t *testing.T) {
	p := picture(t)
	found, _ := Find(p)
	if own := ForTenants(found, only(1)); len(found) == 0 || len(own) > 0 {
		t.Errorf("while all works, a tenant reads %+v of %+v", own, found)
	}
	p.Leader, p.LostSince = quorate.NodeID{}, p.Now.Add(-time.Minute)
	found, _ = Find(p)
	own := ForTenants(found, only(1))
	if len(own) != 1 || own[0].ID != "cluster" || own[0].Level != Broken || !own[0].Since.Equal(p.LostSince) || own[0].Nodes != nil {
		t.Errorf("without a leader, a tenant reads %+v", own)
	}
}

// BenchmarkLook is what a node does at most once a second if 10,000 tenants have a problem.
func BenchmarkLook(b *testing.B) {
	var w Watch
	p := Picture{Now: time.Now(), Tenants: limited(time.Now(), 5000, 5000), Knows: w.Knows}
	for b.Loop() {
		f := finder{Picture: p}
		f.tenants()
		ForOperators(w.Note(p.Now, sorted(f.list)))
	}
}
