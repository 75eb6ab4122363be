package promql

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	upstream "github.com/prometheus/prometheus/promql"

	"github.com/quorate/quorate/internal/tenant/fairqueue"
)

// queryTurns limits the number of queries that are evaluated at the same time, in total and
// for each tenant.
//
// It replaces Prometheus' log of active queries. The other purpose of that log is to list,
// after a crash, the queries that were running. For this it needs a file that every query
// locks, maps and writes.
type queryTurns struct {
	queue   *fairqueue.Queue
	waiting prometheus.Gauge

	mu    sync.Mutex
	last  int
	taken map[int]fairqueue.Turn // by the running queries' numbers
}

var _ upstream.QueryTracker = (*queryTurns)(nil)

func newTurns(concurrency int, waiting prometheus.Gauge) *queryTurns {
	return &queryTurns{queue: fairqueue.NewQueue(concurrency), waiting: waiting, taken: make(map[int]fairqueue.Turn)}
}

// GetMaxConcurrent returns the maximum number of concurrent queries.
func (t *queryTurns) GetMaxConcurrent() int { return t.queue.Most() }

// withoutTurn marks a context that needs no turn. Prometheus' engine also takes a turn
// to parse a query. The query would then wait twice, the first time without being
// listed.
type withoutTurn struct{}

const noTurn = -1

// Insert waits for a turn. It returns an error if the query was cancelled or timed out
// while it waited.
func (t *queryTurns) Insert(ctx context.Context, _ string) (int, error) {
	if ctx.Value(withoutTurn{}) != nil {
		return noTurn, nil
	}
	turn, err := t.takeWithRoom(ctx)
	if err != nil {
		return 0, err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.last++
	t.taken[t.last] = turn
	return t.last, nil
}

// takeWithRoom waits for a turn in which there is room for the result. It checks that with the turn, or else all that
// wait for one would have passed already. It waits for room without the turn, which rules can use meanwhile.
func (t *queryTurns) takeWithRoom(ctx context.Context) (fairqueue.Turn, error) {
	d := deliveryOf(ctx)
	for {
		turn, err := t.take(ctx)
		if err != nil || d.hasRoom(ctx) {
			return turn, err
		}
		turn.End()
		if err := d.awaitRoom(ctx); err != nil {
			return fairqueue.Turn{}, err
		}
	}
}

func (t *queryTurns) take(ctx context.Context) (fairqueue.Turn, error) {
	_, own := limitsOf(ctx)
	tenant := claimOf(ctx)
	tenant.Most = own.MaxQueries
	if turn, free := t.queue.Try(tenant); free {
		return turn, nil
	}
	t.waiting.Inc()
	defer t.waiting.Dec()
	defer hasWaited(ctx, time.Now())
	turn, err := t.queue.Take(ctx, tenant)
	if err != nil {
		return turn, endedIn(ctx, "the queue of queries")
	}
	return turn, nil
}

// endedIn returns the error of a query that was cancelled or timed out while it waited.
func endedIn(ctx context.Context, where string) error {
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return upstream.ErrQueryTimeout(where)
	}
	return upstream.ErrQueryCanceled(where)
}

// Delete ends a turn.
func (t *queryTurns) Delete(number int) {
	if number == noTurn {
		return
	}
	t.mu.Lock()
	turn := t.taken[number]
	delete(t.taken, number)
	t.mu.Unlock()
	turn.End()
}

// Close does nothing: queries end with their requests.
func (t *queryTurns) Close() error { return nil }
