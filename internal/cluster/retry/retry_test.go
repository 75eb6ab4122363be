package retry

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate"
)

func TestRetryBacksOffUntilItSucceeds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var at []time.Duration
		start := time.Now()
		err := Do(t.Context(), func(context.Context) error {
			at = append(at, time.Since(start))
			if len(at) < 12 {
				return Mark(errors.New("not yet"))
			}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
		for i := 1; i < len(at); i++ {
			most := min(firstBackoff<<(i-1), maxBackoff)
			if wait := at[i] - at[i-1]; wait < most/2 || wait > most {
				t.Errorf("wait %d is %v, want between %v and %v", i, wait, most/2, most)
			}
		}
	})
}

func TestRetryGivesUpAtTheDeadlineWithTheLastError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		defer cancel()
		cause := &quorate.Error{Kind: quorate.Unavailable, Err: errors.New("no leader"), RetryAfter: 10 * time.Second}
		start := time.Now()
		err := Do(ctx, func(context.Context) error { return Mark(cause) })
		if took := time.Since(start); took != 3*time.Second {
			t.Errorf("gave up after %v, want the deadline of 3s", took)
		}
		if !errors.Is(err, cause) || !errors.Is(err, context.DeadlineExceeded) || quorate.KindOf(err) != quorate.Unavailable {
			t.Errorf("got %v of kind %v, want Unavailable with the cause and the deadline", err, quorate.KindOf(err))
		}
		if known, ok := errors.AsType[*quorate.Error](err); !ok || known.RetryAfter != cause.RetryAfter {
			t.Errorf("got %+v, want the cause's time of the next try", known)
		}
	})
}

func TestRetryReturnsOtherErrorsAtOnce(t *testing.T) {
	calls := 0
	cause := quorate.Errorf(quorate.Invalid, "bad")
	err := Do(t.Context(), func(context.Context) error { calls++; return cause })
	if !errors.Is(err, cause) || calls != 1 {
		t.Errorf("got %v after %d attempts", err, calls)
	}
}

func TestRetryPausesOnlyWhereThereIsSomethingToWaitFor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start, calls := time.Now(), 0
		cause := errors.New("opened")
		err := Do(t.Context(), func(context.Context) error {
			if calls++; calls < 20 {
				return MarkImmediate(cause)
			}
			return nil
		})
		if took := time.Since(start); err != nil || took != 0 || calls != 20 {
			t.Errorf("got %v after %d attempts and %v", err, calls, took)
		}
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		if err := Do(ctx, func(context.Context) error { return MarkImmediate(cause) }); !errors.Is(err, cause) || !errors.Is(err, context.Canceled) {
			t.Errorf("got %v from a request that has ended", err)
		}
	})
}
