package waiting

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestWaitsEndWithWhatTheyWaitFor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		if err := For(t.Context(), time.Minute); err != nil || time.Since(start) != time.Minute {
			t.Errorf("a minute took %v, %v", time.Since(start), err)
		}
		c := make(chan int)
		time.AfterFunc(time.Second, func() { close(c) })
		if err := On(t.Context(), c); err != nil {
			t.Error(err)
		}
		start, calls := time.Now(), 0
		err := Until(t.Context(), time.Second, func() bool { calls++; return calls == 4 })
		if took := time.Since(start); err != nil || took != 3*time.Second {
			t.Errorf("a condition that holds at the fourth look took %v, %v", took, err)
		}
	})
}

func TestWaitsEndWithTheirContext(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	for name, err := range map[string]error{
		"a time":      For(ctx, time.Hour),
		"a channel":   On(ctx, make(chan struct{})),
		"a condition": Until(ctx, time.Hour, func() bool { return false }),
	} {
		if !errors.Is(err, context.Canceled) {
			t.Errorf("waiting for %s ends with %v", name, err)
		}
	}
}
