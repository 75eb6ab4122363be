package promql

import (
	"context"
	"errors"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	upstream "github.com/prometheus/prometheus/promql"

	"github.com/quorate/quorate/internal/tenant/fairqueue"
)

// attempt is a query of Prometheus' engine that needs memory for a number of series.
type attempt struct {
	upstream.Query
	share  *share
	series int
	fails  bool
	closed int
}

func (a *attempt) Exec(context.Context) *upstream.Result {
	if err := a.share.take(a.series, 1); err != nil && a.fails {
		return &upstream.Result{Err: err}
	}
	return &upstream.Result{Value: upstream.Vector{}}
}

func (a *attempt) Close() { a.closed++ }

// Each attempt must be closed exactly once, because Prometheus' engine reuses what is
// closed. No memory may stay reserved, however a query ends.
func TestAttemptsAreClosedOnceAndTheirMemoryIsGivenBack(t *testing.T) {
	const most = 64 << 20
	for name, c := range map[string]struct {
		fails    bool  // the first attempt, without memory
		beginErr error // of the second
		away     bool  // the client, while the query waits
		attempts int
		answered bool
	}{
		"it needs no more than the rest":               {attempts: 1, answered: true},
		"it is done again when there is memory":        {fails: true, attempts: 2, answered: true},
		"its client leaves while it waits":             {fails: true, away: true, attempts: 1},
		"it has no turn any more when there is memory": {fails: true, beginErr: errors.New("no turn"), attempts: 1},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMemory(EngineConfig{MaxMemoryBytes: most, Processors: 2}, prometheus.NewGauge(prometheus.GaugeOpts{}))
			other := &share{of: m, limits: unlimited}
			if err := other.take(most/seriesBytes, 1); err != nil {
				t.Fatal(err)
			}
			var attempts []*attempt
			q := &repeatedQuery{share: &share{of: m, limits: unlimited}, timeout: time.Minute}
			q.begin = func(context.Context) (upstream.Query, *planning, error) {
				if len(attempts) > 0 && c.beginErr != nil {
					return nil, nil, c.beginErr
				}
				a := &attempt{share: q.share, series: most / seriesBytes / 2, fails: c.fails}
				attempts = append(attempts, a)
				return a, new(planning), nil
			}
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			if err := q.next(ctx); err != nil {
				t.Fatal(err)
			}
			if c.away {
				cancel()
			} else if c.fails {
				go func() {
					for !q.share.isCrowded() {
						runtime.Gosched()
					}
					other.release()
				}()
			}
			if r := q.Exec(ctx); (r.Err == nil) != c.answered {
				t.Errorf("the query ends with %v", r.Err)
			}
			q.Close()
			other.release()
			if len(attempts) != c.attempts {
				t.Errorf("%d attempts, want %d", len(attempts), c.attempts)
			}
			for i, a := range attempts {
				if a.closed != 1 {
					t.Errorf("attempt %d is closed %d times", i, a.closed)
				}
			}
			if m.taken != 0 || m.running != 0 || len(m.queued) != 0 {
				t.Errorf("%d bytes are still reserved, %d queries count as running, %d wait", m.taken, m.running, len(m.queued))
			}
		})
	}
}

// A query that waits for all of the memory must not delay those that fit into the rest.
func TestSmallerQueriesPassOneThatWaits(t *testing.T) {
	m := newMemory(EngineConfig{MaxMemoryBytes: 100 << 20, Processors: 10}, prometheus.NewGauge(prometheus.GaugeOpts{}))
	if !m.tryTake(fairqueue.Tenant{}, 10<<20, 0) {
		t.Fatal("no memory to begin with")
	}
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error)
	go func() { done <- m.take(ctx, fairqueue.Tenant{}, 500<<20) }()
	for waits := 0; waits == 0; {
		m.mu.Lock()
		waits = len(m.queued)
		m.mu.Unlock()
	}
	if !m.tryTake(fairqueue.Tenant{}, 20<<20, 0) {
		t.Error("a query that fits has to wait")
	}
	m.mu.Lock()
	m.queued[0].since = time.Now().Add(-2 * patience)
	m.mu.Unlock()
	if m.tryTake(fairqueue.Tenant{}, 20<<20, 0) {
		t.Error("others pass one that has waited for long")
	}
	cancel()
	if err := <-done; err == nil {
		t.Error("it has memory that is not there")
	}
	m.give(fairqueue.Tenant{}, 30<<20, true)
	if m.taken != 0 {
		t.Errorf("%d bytes are still taken", m.taken)
	}
}

func TestQueriesUseSpareMemory(t *testing.T) {
	spare := int64(50 << 20)
	m := newMemory(EngineConfig{MaxMemoryBytes: 100 << 20, SpareBytes: func() int64 { return spare }, Processors: 10}, prometheus.NewGauge(prometheus.GaugeOpts{}))
	if !m.tryTake(fairqueue.Tenant{}, 100<<20, 0) || !m.tryTake(fairqueue.Tenant{}, 50<<20, 0) {
		t.Error("spare memory is not used")
	}
	if m.tryTake(fairqueue.Tenant{}, 1, 0) {
		t.Error("more than the spare memory is used")
	}
	m.give(fairqueue.Tenant{}, 60<<20, true)
	if spare = 0; m.tryTake(fairqueue.Tenant{}, 11<<20, 0) {
		t.Error("memory that is no longer spare is used")
	}
	if !m.tryTake(fairqueue.Tenant{}, 10<<20, 0) {
		t.Error("the queries' own memory is not used")
	}
}

// The amount for which a query waited is more than it needs, because each wait doubles
// it.
func TestAnEvaluatedQueryHoldsWhatItTook(t *testing.T) {
	m := newMemory(EngineConfig{MaxMemoryBytes: 512 << 20, Processors: 2}, prometheus.NewGauge(prometheus.GaugeOpts{}))
	s := &share{of: m, limits: unlimited}
	for range 4 {
		s.taken = 40 << 20
		if err := s.wait(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	if err := s.take(40<<20/seriesBytes, 0); err != nil {
		t.Fatal(err)
	}
	s.evaluated()
	if m.taken != 40<<20-unreserved || m.running != 0 {
		t.Errorf("%d bytes are taken, %d queries count as running", m.taken, m.running)
	}
	s.release()
	if m.taken != 0 {
		t.Errorf("%d bytes are taken by nobody", m.taken)
	}
}

// Large queries of a tenant that has some running come after the first of another tenant.
func TestMemoryGoesToTheTenantThatHadTheLeast(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMemory(EngineConfig{MaxMemoryBytes: 100 << 20, Processors: 1}, prometheus.NewGauge(prometheus.GaugeOpts{}))
		if !m.tryTake(fairqueue.Tenant{Name: "storm"}, 10<<20, 0) {
			t.Fatal("no memory to begin with")
		}
		admitted := make(chan string, 3)
		for _, tenant := range []string{"storm", "storm", "calm"} {
			go func() {
				if err := m.take(t.Context(), fairqueue.Tenant{Name: tenant}, 10<<20); err != nil {
					t.Error(err)
				}
				admitted <- tenant
			}()
			synctest.Wait()
		}
		if len(admitted) > 0 {
			t.Errorf("%s runs beside as many queries as there are processors", <-admitted)
		}
		running := "storm"
		for _, want := range []string{"calm", "storm", "storm"} {
			m.give(fairqueue.Tenant{Name: running}, 10<<20, true)
			if running = <-admitted; running != want {
				t.Errorf("%s is next, want %s", running, want)
			}
		}
		m.give(fairqueue.Tenant{Name: running}, 10<<20, true)
		if m.taken != 0 || m.running != 0 {
			t.Errorf("%d bytes are still taken by %d queries", m.taken, m.running)
		}
	})
}
