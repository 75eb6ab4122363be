package router

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/base/waiting"
)

// The backoff between attempts.
const (
	firstBackoff = 5 * time.Millisecond
	mostBackoff  = 250 * time.Millisecond
)

// retriableError marks an error that a retry may fix within the request's deadline:
// there is no leader yet, a replica is being opened, a route is stale, or the outcome
// is unknown.
type retriableError struct {
	err error
	// atOnce means that the retry needs no pause.
	atOnce bool
}

func (e *retriableError) Error() string { return e.err.Error() }
func (e *retriableError) Unwrap() error { return e.err }

func retriable(err error) error { return &retriableError{err: err} }

func retriableAtOnce(err error) error { return &retriableError{err: err, atOnce: true} }

// Passing marks an error as temporary, so that the request is retried within its
// deadline. It is for functions that are passed to Replica.AdmitBy.
func Passing(err error) error { return retriable(err) }

func isRetriable(err error) bool {
	_, ok := errors.AsType[*retriableError](err)
	return ok
}

// retry calls attempt until it succeeds, fails permanently, or the context ends. In the
// last case, it returns the last attempt's error as Unavailable. So clients see a
// failover within the deadline as latency, not as an error. This is the only retry loop
// of the write and query paths.
func retry(ctx context.Context, attempt func(ctx context.Context) error) error {
	backoff := waiting.Backoff{First: firstBackoff, Most: mostBackoff}
	for {
		err := attempt(ctx)
		mark, ok := errors.AsType[*retriableError](err)
		if !ok {
			return err
		}
		if mark.atOnce && ctx.Err() == nil {
			continue
		}
		if backoff.Wait(ctx) != nil {
			return gaveUp(ctx, err)
		}
	}
}

// gaveUp returns the error of a request whose deadline has passed. It keeps the
// RetryAfter of the last attempt's error, if there is one.
func gaveUp(ctx context.Context, last error) error {
	all := &quorate.Error{Kind: quorate.Unavailable, Err: fmt.Errorf("gave up: %w: %w", context.Cause(ctx), last)}
	if known, ok := errors.AsType[*quorate.Error](last); ok {
		all.RetryAfter = known.RetryAfter
	}
	return all
}
