// Package waiting waits for a duration, a channel or a condition. If the context ends
// first, its functions return the context's error.
package waiting

import (
	"context"
	"time"
)

// For waits for a duration.
func For(ctx context.Context, d time.Duration) error {
	timer := time.NewTimer(d)
	defer timer.Stop()
	return On(ctx, timer.C)
}

// On waits until a channel sends a value or is closed.
func On[T any](ctx context.Context, c <-chan T) error {
	select {
	case <-c:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Until polls a condition until it holds. The first poll is immediate, and the others are at
// the ticks of ToTick.
func Until(ctx context.Context, every time.Duration, holds func() bool) error {
	tick := NewTicker(every)
	defer tick.Stop()
	for !holds() {
		if err := On(ctx, tick.C); err != nil {
			return err
		}
	}
	return nil
}
