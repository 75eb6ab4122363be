package hatracker_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

// scene is a cluster with Prometheus servers that send to it.
type scene struct {
	*cluster

	servers map[string]*prometheus
}

// play starts nodes and Prometheus servers, and runs a story in virtual time.
func play(t *testing.T, seed uint64, servers []*prometheus, story func(scene)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		s := scene{newCluster(t, seed, 3), make(map[string]*prometheus)}
		pass(failover) // the leader judges nothing before
		for _, p := range servers {
			s.servers[p.name] = p
			defer p.run(s.cluster, s.store)()
			pass(2 * time.Second) // the first one is elected
		}
		story(s)
	})
}

func TestProtocol28AFailoverLosesLittleAndStoresNothingTwice(t *testing.T) {
	for name, servers := range map[string][]*prometheus{
		"a pair":             {{name: "a"}, {name: "b"}},
		"three":              {{name: "a"}, {name: "b"}, {name: "c"}},
		"a clock behind":     {{name: "a"}, {name: "b", slow: 20 * time.Second}},
		"the first's behind": {{name: "a", slow: 2 * time.Second}, {name: "b"}},
	} {
		t.Run(name, func(t *testing.T) {
			play(t, 1, servers, func(s scene) {
				start := time.Now()
				pass(time.Minute)
				s.servers["a"].off.Store(true)
				pass(5 * time.Minute)
				if gap := s.store.longestGap(start, time.Now().Add(-time.Minute)); gap > failover/3+5*time.Second {
					t.Errorf("a failover leaves a gap of %v", gap)
				}
				s.servers["a"].off.Store(false) // it comes back, and changes nothing
				pass(time.Minute)
				if last := s.store.of(time.Now().Add(-40 * time.Second)); last == "a" || last == "" {
					t.Errorf("after the first server came back, the samples are %q's", last)
				}
			})
		})
	}
}

// TestProtocol28LateSamplesFillTheirTurn: the elected server could not send for a while, and
// was replaced.
func TestProtocol28LateSamplesFillTheirTurn(t *testing.T) {
	play(t, 1, []*prometheus{{name: "a"}, {name: "b"}}, func(s scene) {
		pass(time.Minute)
		cut := time.Now()
		s.servers["a"].unsent.Store(true)
		pass(2 * time.Minute)
		s.servers["a"].unsent.Store(false)
		pass(time.Minute)
		for at, want := range map[time.Duration]string{-10 * time.Second: "a", time.Minute: "b", 150 * time.Second: "b"} {
			if got := s.store.of(cut.Add(at)); got != want {
				t.Errorf("%v after the cut, the sample is %q's, want %q's", at, got, want)
			}
		}
	})
}

// TestAShortSilenceElectsNobody: the samples that others kept meanwhile are dropped.
func TestAShortSilenceElectsNobody(t *testing.T) {
	play(t, 1, []*prometheus{{name: "a"}, {name: "b"}}, func(s scene) {
		start := time.Now()
		pass(time.Minute)
		s.servers["a"].unsent.Store(true)
		pass(failover * 2 / 3)
		s.servers["a"].unsent.Store(false)
		pass(time.Minute)
		for at := start; time.Since(at) > 5*time.Second; at = at.Add(time.Second) {
			if got := s.store.of(at); got == "b" {
				t.Errorf("the sample at %v is %s's", at, got)
			}
		}
		if gap := s.store.longestGap(start, time.Now().Add(-5*time.Second)); gap > 5*time.Second {
			t.Errorf("there is a gap of %v", gap)
		}
	})
}

// TestProtocol28ANodeThatLostTheLeaderStoresNothing: the elected server sends to a node that
// does not learn of the next election.
func TestProtocol28ANodeThatLostTheLeaderStoresNothing(t *testing.T) {
	play(t, 1, []*prometheus{{name: "a", only: 1}, {name: "b", only: 2}}, func(s scene) {
		start := time.Now()
		pass(time.Minute)
		s.nodes[0].cut.Store(true)
		pass(2 * time.Minute)
		s.nodes[0].cut.Store(false)
		pass(time.Minute)
		if gap := s.store.longestGap(start, time.Now().Add(-5*time.Second)); gap > 15*time.Second {
			t.Errorf("there is a gap of %v", gap)
		}
		if last := s.store.of(time.Now().Add(-5 * time.Second)); last != "b" {
			t.Errorf("at the end, the samples are %q's", last)
		}
	})
}

// TestProtocol28NothingIsStoredTwice plays ten minutes with trouble for one server in each:
// it is off, or cannot send for about the failover time. Meanwhile nodes restart or lose the
// leader, and leaders change.
func TestProtocol28NothingIsStoredTwice(t *testing.T) {
	for seed := range uint64(8) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			servers := []*prometheus{{name: "a"}, {name: "b"}, {name: "c"}}
			play(t, seed, servers, func(s scene) {
				start := time.Now()
				for minute := range 10 {
					s.delay(5 * time.Second)
					server := servers[s.pick(len(servers))]
					trouble := &server.off
					if s.pick(2) == 0 {
						trouble = &server.unsent
					}
					trouble.Store(true)
					over := time.AfterFunc(failover-2*time.Second+time.Duration(s.pick(int(8*time.Second))), func() { trouble.Store(false) })
					s.troubleNode()
					pass(time.Until(start.Add(time.Duration(minute+1) * time.Minute)))
					over.Stop()
				}
				pass(2 * time.Minute)
				// The longest gap is that of a server that comes back just as another is elected.
				if gap := s.store.longestGap(start, time.Now().Add(-time.Minute)); gap > failover+10*time.Second {
					t.Errorf("there is a gap of %v", gap)
				}
			})
		})
	}
}

// rounds returns the number of elections, with the first one.
func (s scene) rounds() uint64 { return s.nodes[0].client.Map().Election(1, "eu").Round }

func TestAHealthyPairHoldsNoElections(t *testing.T) {
	for name, servers := range map[string][]*prometheus{
		"a scrape a minute":       {{name: "a", only: 1, scrapes: []int{35}}, {name: "b", only: 2, scrapes: []int{20}}},
		"the same by any node":    {{name: "a", scrapes: []int{35}}, {name: "b", scrapes: []int{50}}},
		"targets close together":  {{name: "a", scrapes: []int{35, 40, 45}}, {name: "b", scrapes: []int{0, 20, 50}}},
		"both clocks ahead":       {{name: "a", slow: -5 * time.Minute}, {name: "b", slow: -5 * time.Minute}},
		"both clocks behind":      {{name: "a", slow: time.Hour}, {name: "b", slow: time.Hour}},
		"the other's clock ahead": {{name: "a"}, {name: "b", slow: -2 * time.Minute}},
	} {
		t.Run(name, func(t *testing.T) {
			play(t, 1, servers, func(s scene) {
				start := time.Now()
				pass(6 * time.Minute)
				for at := start; time.Since(at) > 0; at = at.Add(time.Second) {
					if s.store.of(at.Add(-servers[0].slow)) == "b" {
						t.Fatalf("the sample at %v is b's", at)
					}
				}
				if s.rounds() != 1 {
					t.Errorf("there were %d elections", s.rounds())
				}
			})
		})
	}
}

func TestProtocol28ASampleIsDroppedOnlyIfItsCopyIsStored(t *testing.T) {
	for name, tc := range map[string]struct {
		trouble func(s scene, a, b *prometheus)
		rounds  uint64
	}{
		"a clock jumps far ahead":  {func(_ scene, a, _ *prometheus) { a.jump.Store(int64(2 * time.Hour)) }, 2},
		"a clock jumps ahead":      {func(_ scene, a, _ *prometheus) { a.jump.Store(int64(9 * time.Minute)) }, 2},
		"a clock jumps back":       {func(_ scene, a, _ *prometheus) { a.jump.Store(int64(-time.Hour)) }, 2},
		"all samples are rejected": {func(_ scene, a, _ *prometheus) { a.rejected.Store(true) }, 2},
		"a sender falls behind":    {func(_ scene, a, _ *prometheus) { a.overloaded.Store(true) }, 2},
		"it dies with its backlog": {func(_ scene, a, _ *prometheus) {
			a.overloaded.Store(true)
			pass(40 * time.Second)
			a.off.Store(true)
		}, 2},
		"it dies with its node": {func(s scene, a, _ *prometheus) {
			a.off.Store(true)
			pass(25 * time.Second)
			s.nodes[0].restart()
		}, 2},
		"both catch up after an outage": {func(_ scene, a, b *prometheus) {
			a.unsent.Store(true)
			b.unsent.Store(true)
			pass(5 * time.Minute)
			a.unsent.Store(false)
			pass(4 * time.Second)
			b.unsent.Store(false)
		}, 1},
	} {
		t.Run(name, func(t *testing.T) {
			a, b := &prometheus{name: "a", only: 1}, &prometheus{name: "b", only: 2}
			play(t, 1, []*prometheus{a, b}, func(s scene) {
				start := time.Now()
				pass(90 * time.Second)
				tc.trouble(s, a, b)
				pass(2 * time.Minute)
				if gap := s.store.longestGap(start, time.Now()); gap > failover/3+time.Second || s.rounds() != tc.rounds {
					t.Errorf("there is a gap of %v after %d elections, want %d elections", gap, s.rounds(), tc.rounds)
				}
			})
		})
	}
}

// TestABacklogFillsWhatTheElectedServerMissed: it was off while the other one could not send.
func TestABacklogFillsWhatTheElectedServerMissed(t *testing.T) {
	a, b := &prometheus{name: "a", only: 1}, &prometheus{name: "b", only: 2}
	play(t, 1, []*prometheus{a, b}, func(s scene) {
		start := time.Now()
		b.unsent.Store(true)
		pass(time.Minute)
		a.off.Store(true)
		pass(5 * time.Minute)
		a.off.Store(false)
		pass(time.Minute)
		b.unsent.Store(false)
		pass(time.Minute)
		if gap, before := s.store.longestGap(start, time.Now()), s.store.of(start.Add(30*time.Second)); gap > failover*5/2 || before != "a" {
			t.Errorf("there is a gap of %v, and the samples before it are %q's", gap, before)
		}
	})
}

// troubleNode cuts a node off from the leader, restarts it, changes the leader, or does
// nothing. It takes less than 40 s.
func (s scene) troubleNode() {
	n := s.nodes[s.pick(len(s.nodes))]
	switch s.pick(4) {
	case 0:
		n.cut.Store(true)
		s.delay(30 * time.Second)
		n.cut.Store(false)
	case 1:
		s.delay(35 * time.Second)
		n.restart()
	case 2:
		s.delay(35 * time.Second)
		s.changeLeader()
	}
}
