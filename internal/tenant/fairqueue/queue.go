// Package fairqueue is a weighted fair queue. It shares the slots of a scarce resource between
// tenants, so that one with many requests does not delay the others. A turn is one use of a slot, or of several.
package fairqueue

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/base/waiting"
)

// Queue limits the number of turns that are taken at the same time. A turn that becomes
// free goes to the tenant that has had the least, as its Ledger measures it. It is safe for
// concurrent use.
type Queue struct {
	most int

	mu      sync.Mutex // guards what follows
	taken   int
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
}

type waiter struct {
	of    *Account
	most  int
	slots int
	turn  chan struct{} // closed when the waiter has its turn
}

// NewQueue returns a queue for a number of turns.
func NewQueue(most int) *Queue { return &Queue{most: most, ledger: NewLedger()} }

// Most returns the maximum number of turns.
func (q *Queue) Most() int { return q.most }

// Taken returns the number of turns that are taken.
func (q *Queue) Taken() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.taken
}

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
	slots int
}

// Try takes a turn if one is free for the tenant.
func (q *Queue) Try(t Tenant) (turn Turn, ok bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	now := time.Now()
	of := q.ledger.Of(t.Name, t.Weight, now)
	if q.taken >= q.most || !mayTake(of, t.Most) {
		return Turn{}, false
	}
	turn = Turn{q, of, max(t.Slots, 1)}
	q.begin(of, turn.slots, now)
	return turn, true
}

// Take waits for a turn. It returns the context's error if that ends first.
func (q *Queue) Take(ctx context.Context, t Tenant) (Turn, error) {
	q.mu.Lock()
	w := &waiter{of: q.ledger.Of(t.Name, t.Weight, time.Now()), most: t.Most, slots: max(t.Slots, 1), turn: make(chan struct{})}
	w.of.Wait(1)
	q.waiting = append(q.waiting, w)
	q.admit()
	q.mu.Unlock()
	turn := Turn{q, w.of, w.slots}
	if waiting.On(ctx, w.turn) == nil {
		return turn, nil
	}
	q.mu.Lock()
	i := slices.Index(q.waiting, w)
	if i >= 0 {
		q.waiting = slices.Delete(q.waiting, i, i+1)
		w.of.Wait(-1)
	}
	q.mu.Unlock()
	if i < 0 { // admitted at the same moment
		turn.End()
	}
	return Turn{}, ctx.Err()
}

// Split divides a turn into one with so many slots, and one with the rest. End both instead of it.
func (t Turn) Split(slots int) (part, rest Turn) {
	return Turn{t.queue, t.of, slots}, Turn{t.queue, t.of, t.slots - slots}
}

// End ends the turn and starts the next one.
func (t Turn) End() {
	t.queue.mu.Lock()
	defer t.queue.mu.Unlock()
	t.queue.taken -= t.slots
	t.of.end(t.slots, time.Now())
	t.queue.admit()
}

func (q *Queue) begin(of *Account, slots int, now time.Time) {
	q.taken += slots
	q.ledger.begin(of, slots, now)
}

// admit gives free turns to those who wait.
func (q *Queue) admit() {
	for q.taken < q.most && len(q.waiting) > 0 {
		now, next, least := time.Now(), -1, 0.0
		for i, w := range q.waiting {
			if !mayTake(w.of, w.most) {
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
		q.begin(w.of, w.slots, now)
		close(w.turn)
	}
}

// mayTake reports whether a tenant has fewer turns than its limit.
func mayTake(of *Account, most int) bool { return most == 0 || of.Turns() < most }
