package promql

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	upstream "github.com/prometheus/prometheus/promql"
)

// repeatedQuery is a query that begins again if memory is short, or if a node has gone.
type repeatedQuery struct {
	upstream.Query // the current attempt
	source         *planning
	closed         bool // Query is closed: a second Close would release its memory twice
	// begin prepares an attempt.
	begin   func(context.Context) (upstream.Query, *planning, error)
	share   *share
	timeout time.Duration
	cancel  atomic.Pointer[context.CancelFunc]
}

// Exec evaluates the query.
func (q *repeatedQuery) Exec(ctx context.Context) *upstream.Result {
	ctx, cancel := context.WithTimeout(ctx, q.timeout)
	defer cancel()
	q.cancel.Store(&cancel)
	result := new(upstream.Result)
	err := q.share.repeat(ctx, func(ctx context.Context) error {
		if q.closed {
			if err := q.next(ctx); err != nil {
				return err
			}
		}
		if result = q.attempt(ctx); result.Err != nil {
			q.closeAttempt()
		}
		return result.Err
	})
	if err != nil && !errors.Is(err, result.Err) {
		result = &upstream.Result{Err: err}
	}
	return result
}

// next replaces the current attempt with a new one.
func (q *repeatedQuery) next(ctx context.Context) error {
	query, source, err := q.begin(ctx)
	if err == nil {
		q.Query, q.source, q.closed = query, source, false
	}
	return err
}

func (q *repeatedQuery) closeAttempt() {
	if !q.closed {
		q.closed = true
		q.Query.Close()
		q.source.points.release()
	}
}

func (q *repeatedQuery) attempt(ctx context.Context) *upstream.Result {
	q.source.ctx = ctx
	result := q.Query.Exec(ctx)
	if errors.Is(result.Err, errAnswered) {
		return &upstream.Result{Value: q.source.answer.Value, Warnings: q.source.answer.Annotations}
	}
	return result
}

// Cancel cancels the query.
func (q *repeatedQuery) Cancel() {
	if cancel := q.cancel.Load(); cancel != nil {
		(*cancel)()
	}
}

// Close releases the memory of the result.
func (q *repeatedQuery) Close() {
	defer q.share.release()
	q.closeAttempt()
}
