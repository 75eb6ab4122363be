package workers

import (
	"context"
	"sync"
)

// Ahead computes results in the background, a few before they are needed. It takes no worker.
// It is for one goroutine.
type Ahead[R any] struct {
	begin   func(i int)
	results []chan outcome[R]
	ahead   int
	next    int
	cancel  context.CancelFunc
	running sync.WaitGroup
}

type outcome[R any] struct {
	result R
	err    error
}

// NewAhead begins to compute n results, at most ahead of them at a time, each in a goroutine.
// With ahead 1, a call of compute begins only after the one before has returned.
func NewAhead[R any](ctx context.Context, n, ahead int, compute func(ctx context.Context, i int) (R, error)) *Ahead[R] {
	a := &Ahead[R]{results: make([]chan outcome[R], n), ahead: ahead}
	ctx, a.cancel = context.WithCancel(ctx)
	a.begin = func(i int) {
		done := make(chan outcome[R], 1)
		a.results[i] = done
		a.running.Go(func() {
			var o outcome[R]
			defer func() { done <- o }()
			defer Recover(&o.err)
			o.result, o.err = compute(ctx, i)
		})
	}
	for i := range min(n, ahead) {
		a.begin(i)
	}
	return a
}

// Next waits for the next result. It must not be called after an error, nor more than n times.
func (a *Ahead[R]) Next() (R, error) {
	o := <-a.results[a.next]
	if later := a.next + a.ahead; later < len(a.results) && o.err == nil {
		a.begin(later)
	}
	a.next++
	return o.result, o.err
}

// Stop cancels what is under way, and waits for its end.
func (a *Ahead[R]) Stop() {
	a.cancel()
	a.running.Wait()
}
