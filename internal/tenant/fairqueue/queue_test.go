package fairqueue

import (
	"context"
	"strconv"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/internal/base/waiting"
)

// asker takes turns for tenants.
type asker struct {
	*testing.T
	*Queue
	given chan given
}

// given is a turn, or the lack of one.
type given struct {
	tenant string
	turn   Turn
}

func ask(t *testing.T, most int) *asker { return &asker{t, NewQueue(most), make(chan given, 100)} }

// ask waits for a turn in the background and reports the tenant when it has one.
func (a *asker) ask(ctx context.Context, t Tenant) {
	go func() {
		turn, err := a.Take(ctx, t)
		if err != nil {
			a.given <- given{tenant: t.Name + " gave up"}
			return
		}
		a.given <- given{t.Name, turn}
	}()
	synctest.Wait()
}

func (a *asker) expect(want string) Turn {
	a.Helper()
	synctest.Wait()
	got := given{tenant: "nobody"}
	if len(a.given) > 0 {
		got = <-a.given
	}
	if got.tenant != want {
		a.Fatalf("%s got a turn, want %s", got.tenant, want)
	}
	return got.turn
}

func TestTheTenantThatHadTheLeastIsNext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := ask(t, 3)
		a, b, c := Tenant{Name: "a"}, Tenant{Name: "b", Most: 1}, Tenant{Name: "c"}
		var turns []Turn
		for range 3 {
			q.ask(t.Context(), a)
			turns = append(turns, q.expect("a"))
		}
		q.ask(t.Context(), Tenant{Name: "d"})
		reserve := q.expect("d")
		if _, ok := q.Try(c); ok {
			t.Error("a turn beyond the reserve was free")
		}
		q.ask(t.Context(), a)
		leaving, leave := context.WithCancel(t.Context())
		q.ask(leaving, c)
		q.ask(t.Context(), b)
		q.ask(t.Context(), b)
		q.expect("nobody")
		leave()
		q.expect("c gave up")
		turns[0].End()
		q.expect("nobody")
		reserve.End()
		first := q.expect("b")
		turns[1].End()
		last := q.expect("a") // b has as many as it may
		if turns[2].End(); q.Taken() != 2 {
			t.Errorf("%d turns are taken, want 2", q.Taken())
		}
		if _, ok := q.Try(b); ok {
			t.Error("b got a second turn")
		}
		first.End()
		q.expect("b").End()
		last.End()
		if q.Taken() != 0 {
			t.Errorf("when all have ended, %d turns are taken", q.Taken())
		}
	})
}

// TestTurnsAreSharedByTimeAndWeight: each tenant keeps a queue full, so that only the order
// decides who gets how much time.
func TestTurnsAreSharedByTimeAndWeight(t *testing.T) {
	for _, tc := range []struct {
		name           string
		heavy          float64 // weight
		took, tookThat time.Duration
		want           float64 // the first tenant's part of the time
	}{
		{"equal tenants", 1, time.Second, time.Second, 1. / 2},
		{"one of three times the weight", 3, time.Second, time.Second, 3. / 4},
		{"one with long turns", 1, 10 * time.Second, time.Second, 1. / 2},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				q := NewQueue(8)
				ctx, stop := context.WithTimeout(t.Context(), 10*time.Minute)
				defer stop()
				var had [2]atomic.Int64 // ns
				for i, tenant := range []Tenant{{Name: "first", Weight: tc.heavy}, {Name: "second"}} {
					took := []time.Duration{tc.took, tc.tookThat}[i]
					for range 16 {
						go func() {
							for {
								turn, err := q.Take(ctx, tenant)
								if err != nil {
									return
								}
								_ = waiting.For(t.Context(), took)
								had[i].Add(int64(took))
								turn.End()
							}
						}()
					}
				}
				<-ctx.Done()
				_ = waiting.For(t.Context(), time.Minute) // for the last turns to end
				if part := float64(had[0].Load()) / float64(had[0].Load()+had[1].Load()); part < tc.want-0.02 || part > tc.want+0.02 {
					t.Errorf("the first tenant had %.2f of the time, want %.2f", part, tc.want)
				}
			})
		})
	}
}

// TestASenderThatReturnsDoesNotPassOneThatWaits: it has one request at a time, so nothing of
// it waits when its turn ends.
func TestASenderThatReturnsDoesNotPassOneThatWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := ask(t, 3)
		backlog, returning := Tenant{Name: "backlog"}, Tenant{Name: "returning"}
		others := []Turn{q.Force(Tenant{Name: "a"}), q.Force(Tenant{Name: "b"})} // so that nobody is large enough for a reserve
		q.ask(t.Context(), returning)
		turn := q.expect("returning")
		for range 20 {
			q.ask(t.Context(), backlog)
		}
		got := 0
		for range 40 {
			q.ask(t.Context(), returning)
			turn.End()
			synctest.Wait()
			next := <-q.given
			if turn = next.turn; next.tenant == "backlog" {
				got++
			}
			if got == 20 {
				break
			}
		}
		if got < 15 {
			t.Errorf("the tenant with a backlog got %d of 40 turns", got)
		}
		for ; ; turn = (<-q.given).turn {
			if turn.End(); q.Taken() == len(others) {
				break
			}
		}
	})
}

func TestTenantsAreForgotten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := NewQueue(1)
		for i := range 100 * fewTenants {
			turn, ok := q.Try(Tenant{Name: strconv.Itoa(i)})
			if !ok {
				t.Fatal("no turn is free")
			}
			_ = waiting.For(t.Context(), remembered/fewTenants)
			turn.End()
		}
		if n := len(q.ledger.tenants); n > 4*fewTenants {
			t.Errorf("%d tenants are remembered", n)
		}
	})
}

func BenchmarkTry(b *testing.B) {
	q := NewQueue(1 << 20)
	b.RunParallel(func(pb *testing.PB) {
		for pb.Next() {
			turn, ok := q.Try(Tenant{Name: "a"})
			if !ok {
				b.Fatal("no turn is free")
			}
			turn.End()
		}
	})
}

func TestARequestMayTakeSeveralSlots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := ask(t, 10)
		a.ask(t.Context(), Tenant{Name: "small", Slots: 2})
		small := a.expect("small")
		a.ask(t.Context(), Tenant{Name: "large", Slots: 10})
		large := a.expect("large")
		a.ask(t.Context(), Tenant{Name: "large"})
		small.End()
		a.expect("nobody")
		large.End()
		a.expect("large")
	})
}
