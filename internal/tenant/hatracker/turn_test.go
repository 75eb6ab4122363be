package hatracker_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/tenant/hatracker"
	"github.com/quorate/quorate/metasvc"
	"github.com/quorate/quorate/metasvc/metatest"
)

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
		replica := hatracker.Replica{Tenant: 1, Group: "eu", Name: "a"}
		if keeps, err := elections.Turn(t.Context(), replica, 1000); err != nil || !keeps(1000) {
			t.Fatalf("the elected replica's samples are not stored: %v", err)
		}
		before := meta.Client.Map()
		meta.by = func() {
			c.leader.Must(t, metasvc.Elect{Tenant: 1, Group: "eu", Replica: "b", Round: 1, Term: 2, From: 1001})
			if _, err := meta.AwaitMap(t.Context(), before); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := elections.Turn(t.Context(), replica, 2000); quorate.KindOf(err) != quorate.Unavailable {
			t.Errorf("while another replica is being elected, the answer is %v", err)
		}
	})
}

func TestGroupsHaveLimits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1, 1)
		pass(10 * time.Second)
		turn := func(r hatracker.Replica) error {
			r.Tenant = 1
			_, err := c.nodes[0].elections.Turn(t.Context(), r, 1000)
			return err
		}
		if err := turn(hatracker.Replica{Group: "eu", Name: "a", MaxGroups: 1}); err != nil {
			t.Fatal(err)
		}
		proposed := len(c.leader.Commands())
		for want, r := range map[string]hatracker.Replica{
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
		if err := turn(hatracker.Replica{Group: "us", Name: "a", MaxGroups: 2}); err != nil {
			t.Errorf("below the limit, the answer is %v", err)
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
				r := hatracker.Replica{Tenant: 1, Group: "cluster-500", Name: name}
				for at := int64(2000); pb.Next(); at++ {
					if keeps, err := elections.Turn(b.Context(), r, at); err != nil || keeps(at) != (name == "a") {
						b.Error("the answer is wrong", err)
						return
					}
				}
			})
		})
	}
}
