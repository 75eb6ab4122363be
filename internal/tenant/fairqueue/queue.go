package fairqueue

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/base/slowclient"
)

// Queue limits the number of turns that are taken at the same time. A turn that becomes
// free goes to the tenant that has had the least, as its Ledger measures it. It is safe for
// concurrent use.
type Queue struct {
	most  int64
	taken Usage

	mu      sync.Mutex // guards what follows, and changes of taken
	ledger  *Ledger
	waiting []*waiter // in order of arrival
}

// Tenant is the tenant of a request, with its limits.
type Tenant struct {
	Name string
	// Most is the maximum number of turns of the tenant. 0 means no limit.
	Most int
	// Weight is the tenant's part beside others that wait. 0 means 1.
	Weight float64
	// Slots is the number of turns as which the request counts. 0 means 1. It starts while one is free,
	// so small requests cannot starve a large one, and a limit is exceeded by less than one request.
	Slots int
	// Client is cut off if it is slow and others wait. It is nil if the turn never waits for a client.
	Client *slowclient.Client
}

type waiter struct {
	Turn
	most  int
	ready chan struct{} // closed when the waiter has its turn
}

// NewQueue returns a queue for a number of turns.
func NewQueue(most int) *Queue { return &Queue{most: int64(most), ledger: NewLedger()} }

// Most returns the maximum number of turns. It is exceeded only by the Reserve.
func (q *Queue) Most() int { return int(q.most) }

// Taken returns the number of turns that are taken.
func (q *Queue) Taken() int { return int(q.taken.Used()) }

// Waiting returns the number of requests that wait for a turn.
func (q *Queue) Waiting() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.waiting)
}

// Turn is a turn that a request has. End it once.
type Turn struct {
	queue *Queue
	of    *Account
	hold  *Hold
	slots int
}

// newTurn returns a turn that has not begun.
func (q *Queue) newTurn(t Tenant, now time.Time) Turn {
	return Turn{q, q.ledger.Of(t.Name, t.Weight, now), q.taken.Open(t.Name, t.Client), max(t.Slots, 1)}
}

// Try takes a turn if one is free for the tenant.
func (q *Queue) Try(t Tenant) (turn Turn, ok bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	now := time.Now()
	turn = q.newTurn(t, now)
	if !mayTake(turn.of, t.Most) || !turn.hold.Fits(1, q.most) {
		turn.hold.Close()
		return Turn{}, false
	}
	turn.begin(now)
	return turn, true
}

// Force takes a turn even if none is free, for a request that already uses the resource.
func (q *Queue) Force(t Tenant) Turn {
	q.mu.Lock()
	defer q.mu.Unlock()
	now := time.Now()
	turn := q.newTurn(t, now)
	turn.begin(now)
	return turn
}

// Take waits for a turn. It returns the context's error if that ends first.
func (q *Queue) Take(ctx context.Context, t Tenant) (Turn, error) {
	if err := ctx.Err(); err != nil {
		return Turn{}, err
	}
	if turn, free := q.Try(t); free {
		return turn, nil
	}
	q.mu.Lock()
	w := &waiter{Turn: q.newTurn(t, time.Now()), most: t.Most, ready: make(chan struct{})}
	w.of.Wait(1)
	q.waiting = append(q.waiting, w)
	q.admit()
	q.mu.Unlock()
	if w.hold.Await(ctx, w.ready, 1, func() int64 { return q.most }) == nil {
		return w.Turn, nil
	}
	q.mu.Lock()
	i := slices.Index(q.waiting, w)
	if i >= 0 {
		q.waiting = slices.Delete(q.waiting, i, i+1)
		w.of.Wait(-1)
		w.hold.Close()
	}
	q.mu.Unlock()
	if i < 0 { // admitted at the same moment
		w.End()
	}
	return Turn{}, ctx.Err()
}

// Split divides a turn into one with so many slots, and one with the rest. Neither may be empty. End both instead of it.
func (t Turn) Split(slots int) (part, rest Turn) {
	return Turn{t.queue, t.of, t.hold, slots}, Turn{t.queue, t.of, t.hold, t.slots - slots}
}

func (t Turn) begin(now time.Time) {
	t.hold.Add(int64(t.slots))
	t.queue.ledger.begin(t.of, t.slots, now)
}

// End ends the turn and starts the next one.
func (t Turn) End() {
	t.queue.mu.Lock()
	defer t.queue.mu.Unlock()
	t.hold.Add(-int64(t.slots))
	if t.hold.Held() == 0 {
		t.hold.Close()
	}
	t.of.end(t.slots, time.Now())
	t.queue.admit()
}

// admit gives free turns to those who wait.
func (q *Queue) admit() {
	for len(q.waiting) > 0 {
		now, level, next, least := time.Now(), q.taken.Level(), -1, 0.0
		for i, w := range q.waiting {
			if !mayTake(w.of, w.most) || !level.Fits(w.hold, 1, q.most) {
				continue
			}
			if had := w.of.Had(now); next < 0 || had < least {
				next, least = i, had
			}
		}
		if next < 0 {
			return
		}
		w := q.waiting[next]
		q.waiting = slices.Delete(q.waiting, next, next+1)
		w.of.Wait(-1)
		w.begin(now)
		close(w.ready)
	}
}

// mayTake reports whether a tenant has fewer turns than its limit.
func mayTake(of *Account, most int) bool { return most == 0 || of.Turns() < most }
