package benchmarks

import (
	"context"
	"sync"
	"time"

	"github.com/quorate/quorate/internal/base/waiting"
)

// watchMemory looks at the resident memory of processes ten times a second. Stop
// looks once more, and returns the largest sum in bytes.
func watchMemory(ctx context.Context, p Processes) (stop func() (int64, error)) {
	var peak int64
	var err error
	look := func() (failed bool) {
		var now int64
		now, err = p.RSS()
		peak = max(peak, now)
		return err != nil
	}
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	wg.Go(func() {
		if waiting.Until(ctx, 100*time.Millisecond, look) != nil {
			look()
		}
	})
	return func() (int64, error) {
		cancel()
		wg.Wait()
		return peak, err
	}
}
