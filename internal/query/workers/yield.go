package workers

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/internal/base/waiting"
)

const (
	// turn is for how long background work keeps a worker.
	turn = 2 * time.Millisecond
	// patience is how long it waits for one. Then it takes its turn without, so that it has
	// a quarter of a core however many queries wait.
	patience = 3 * turn
)

// Yielding returns a context for one goroutine's long work in the background, such as a
// flush or a seal. Its Err waits for a worker whenever the last turn is over. So the work
// leaves most of a busy worker to queries, and the spare one to writes. It must call Err
// often, and without a lock. It may wait for a disk: a turn ends by itself.
//
// A nil pool returns ctx.
func (p *Pool) Yielding(ctx context.Context) context.Context {
	if p == nil {
		return ctx
	}
	return &yielding{Context: ctx, pool: p}
}

type yielding struct {
	context.Context //nolint:containedctx // it is one
	pool            *Pool
	hasTurn         atomic.Bool
}

// Err returns the error of the context, when it is the caller's turn.
func (y *yielding) Err() error {
	if !y.hasTurn.Load() {
		y.awaitTurn()
	}
	return y.Context.Err()
}

func (y *yielding) awaitTurn() {
	ctx, cancel := context.WithTimeout(y.Context, patience)
	defer cancel()
	// A block of a query is far shorter than a turn. Taken in turns, the query would hardly advance.
	if p := y.pool; p.evaluating.Load() > 0 && len(p.always) == cap(p.always) {
		_ = waiting.For(ctx, patience-turn) // take returns its error
	}
	from, err := y.pool.take(ctx, true)
	y.hasTurn.Store(true)
	time.AfterFunc(turn, func() {
		y.hasTurn.Store(false)
		if err == nil {
			<-from
		}
	})
}
