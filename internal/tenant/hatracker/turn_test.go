package hatracker_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/tenant/haclaim"
	"github.com/quorate/quorate/internal/tenant/hatracker"
	"github.com/quorate/quorate/metasvc"
	"github.com/quorate/quorate/metasvc/metatest"
)

// decide returns the verdict on the last claim of a request, which is then stored.
func decide(t *testing.T, e *hatracker.Elections, r *haclaim.Request) haclaim.Verdict {
	t.Helper()
	e.Decide(t.Context(), r)
	for _, c := range r.Claims {
		if c.Verdict.Stored != nil {
			c.Verdict.Stored()
		}
	}
	return r.Claims[len(r.Claims)-1].Verdict
}

// overtaken is the metadata of a request that is overtaken by something just after it has
// looked at the map.
type overtaken struct {
	*metasvc.Client

	by func()
}

func (o *overtaken) Map() *metasvc.Map {
	m := o.Client.Map()
	if by := o.by; by != nil {
		o.by = nil
		by()
	}
	return m
}

// TestProtocol28AnElectionOvertakesARequest: the report under the map with the election need
// not contain the samples, so they must wait.
func TestProtocol28AnElectionOvertakesARequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1, 1)
		c.leader.Set(func(l *metatest.Leader) { l.Decider = nil })
		c.leader.Must(t, metasvc.Elect{Tenant: 1, Group: "eu", Replica: "a"})
		pass(10 * time.Second)
		meta := &overtaken{Client: c.nodes[0].client}
		elections, err := hatracker.New(hatracker.Config{Metadata: meta})
		if err != nil {
			t.Fatal(err)
		}
		if v := decide(t, elections, request(claim("eu", "a", 1000))); v.Err != nil || fate(v, 1000) != haclaim.Store {
			t.Fatalf("the elected replica's samples are not stored: %v", v.Err)
		}
		before := meta.Client.Map()
		meta.by = func() {
			c.leader.Must(t, metasvc.Elect{Tenant: 1, Group: "eu", Replica: "b", Round: 1, Term: 2, From: 1001})
			if _, err := meta.AwaitMap(t.Context(), before); err != nil {
				t.Fatal(err)
			}
		}
		if err := decide(t, elections, request(claim("eu", "a", 2000))).Err; quorate.KindOf(err) != quorate.Unavailable {
			t.Errorf("while another replica is being elected, the answer is %v", err)
		}
	})
}

func TestAStandbysWaitDiffersFromALostLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newCluster(t, 1, 1).nodes[0]
		pass(10 * time.Second)
		decide(t, n.elections, request(claim("eu", "a", time.Now().UnixMilli())))
		for _, cut := range []bool{false, true} {
			n.cut.Store(cut)
			pass(20 * time.Second)
			err := decide(t, n.elections, request(claim("eu", "b", time.Now().UnixMilli()))).Err
			if quorate.KindOf(err) != quorate.Unavailable || errors.Is(err, haclaim.ErrStandby) == cut {
				t.Errorf("cut off: %t; the answer is %v", cut, err)
			}
		}
	})
}

func TestGroupsHaveLimits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1, 1)
		pass(10 * time.Second)
		type replica struct {
			Group, Name string
			MaxGroups   int
		}
		turn := func(from replica) error {
			r := request(claim(from.Group, from.Name, 1000))
			r.Options.Max = from.MaxGroups
			return decide(t, c.nodes[0].elections, r).Err
		}
		if err := turn(replica{Group: "eu", Name: "a", MaxGroups: 1}); err != nil {
			t.Fatal(err)
		}
		proposed := len(c.leader.Commands())
		for want, r := range map[string]replica{
			`"us" would be one more than the limit ha_max_clusters of 1`: {Group: "us", Name: "a", MaxGroups: 1},
			"replica label": {Group: "us"},
			"cluster label": {Group: strings.Repeat("x", metasvc.MaxPairNameBytes+1), Name: "a"},
		} {
			if err := turn(r); quorate.KindOf(err) != quorate.Invalid || !strings.Contains(err.Error(), want) {
				t.Errorf("the answer is %v, want %s", err, want)
			}
		}
		if now := len(c.leader.Commands()); now != proposed {
			t.Errorf("refused groups cost %d proposals", now-proposed)
		}
		if err := turn(replica{Group: "us", Name: "a", MaxGroups: 2}); err != nil {
			t.Errorf("below the limit, the answer is %v", err)
		}
	})
}

func TestSeriesWithTheirOwnClusterLabel(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1, 2)
		pass(10 * time.Second)
		// A name that ends in ! has the metric up.
		expect := func(node int, replica, clusters string, want haclaim.Fate, groups int) (warning string) {
			t.Helper()
			r := request()
			r.Options.Max = 6
			for name := range strings.FieldsSeq(clusters) {
				one := claim(name, replica, 1000)
				one.Cluster, one.Up = strings.CutSuffix(name, "!")
				r.Claims = append(r.Claims, one)
			}
			decide(t, c.nodes[node].elections, r)
			pass(5 * time.Second) // a node has to ask what the others have stored
			v := decide(t, c.nodes[node].elections, r)
			if got := len(c.nodes[node].client.Map().Elections()); v.Err != nil || fate(v, 1000) != want || got != groups {
				t.Errorf("%s of %s: fate %d, %v, %d groups; want fate %d, %d groups", clusters, replica, fate(v, 1000), v.Err, got, want, groups)
			}
			return r.Warning
		}
		expect(0, "a", "x eu! y", haclaim.Store, 1)
		expect(1, "b", "y eu! x", haclaim.Drop, 1)
		expect(1, "b", "eu z", haclaim.Drop, 1)
		expect(1, "b", "z w", haclaim.Drop, 1)
		expect(1, "b", "w", haclaim.Drop, 1)
		c.nodes[1].restart()
		pass(10 * time.Second)
		expect(1, "b", "eu z", haclaim.Store, 1)
		pass(2 * time.Minute)
		expect(1, "b", "eu! us!", haclaim.Store, 2) // through a proxy
		if warning := expect(1, "b", "eu! x y", haclaim.Store, 3); !strings.Contains(warning, `cluster="y"`) || c.nodes[1].elections.Warnings()[1] != warning {
			t.Errorf("the warning is %q", warning)
		}
		expect(0, "a", "asia!", haclaim.Store, 4)
		pass(6 * time.Minute)
		if left := c.nodes[1].elections.Warnings(); len(left) > 0 {
			t.Errorf("warnings stay: %v", left)
		}
	})
}

// BenchmarkTurn measures what a request costs, with a thousand groups that had a failover.
func BenchmarkTurn(b *testing.B) {
	leader := metatest.NewCluster(b)
	leader.Must(b, metasvc.ActivateFormat{Format: quorate.NewestFormat, Term: 1}, metasvc.CreateTenant{Name: "acme", Policy: 1})
	const groups = 1000
	for i := range groups {
		group := fmt.Sprint("cluster-", i)
		leader.Must(b, metasvc.Elect{Tenant: 1, Group: group, Replica: "b"}, metasvc.Elect{Tenant: 1, Group: group, Replica: "a", Round: 1, Term: 1, From: 1000})
		leader.Must(b, metasvc.EffectElections{Elections: []metasvc.EffectiveTurn{{Election: metasvc.ElectionID(i + 1), Announced: leader.Index, From: 1000}}})
	}
	client, err := metasvc.OpenClient(b.Context(), metasvc.ClientConfig{StateMachine: leader.Machine, Leader: leader})
	if err != nil {
		b.Fatal(err)
	}
	defer client.Close()
	if err := client.ConfirmMap(b.Context()); err != nil {
		b.Fatal(err)
	}
	elections, err := hatracker.New(hatracker.Config{Metadata: client})
	if err != nil {
		b.Fatal(err)
	}
	for _, name := range []string{"a", "b"} {
		b.Run(map[string]string{"a": "elected", "b": "dropped"}[name], func(b *testing.B) {
			b.ReportAllocs()
			b.RunParallel(func(pb *testing.PB) {
				r := request(claim("cluster-500", name, 2000))
				r.Claims[0].Up, r.Examples = true, []haclaim.Example{{Traits: haclaim.Traits{Up: true}, Time: 2000}}
				for pb.Next() {
					elections.Decide(b.Context(), r)
					v := r.Claims[0].Verdict
					if v.Stored != nil {
						v.Stored()
					}
					if v.Err != nil || (fate(v, 2000) == haclaim.Store) != (name == "a") {
						b.Error("the answer is wrong", v.Err)
						return
					}
				}
			})
		})
	}
}
