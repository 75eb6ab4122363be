package fairqueue

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/quorate/quorate/internal/base/slowclient"
)

const (
	// shortPatience is for the slow clients of a tenant that holds more than the Reserve.
	shortPatience = 2 * time.Second
	// longPatience is for all others. Readers of a remote read or of an export pause while they process data.
	longPatience = 20 * time.Second
	// reclaimEvery is how often a tenant that lacks room looks for slow clients.
	reclaimEvery = 250 * time.Millisecond
	// cutTimeout bounds the wait for a request whose client was cut off.
	cutTimeout = 2 * time.Second
)

// Await waits until ready is closed, or returns the context's error. Meanwhile, it cuts off the slow clients whose
// requests hold what is missing for the hold to grow. limit returns the present limit.
func (h *Hold) Await(ctx context.Context, ready <-chan struct{}, more int64, limit func() int64) error {
	tick := time.NewTicker(reclaimEvery)
	defer tick.Stop()
	for {
		select {
		case <-ready:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		case <-tick.C:
			h.cutOff(more, limit(), true)
		}
	}
}

// TakeOrReclaim is Take, with a second attempt after Reclaim.
func (h *Hold) TakeOrReclaim(more, limit int64) bool {
	return h.Take(more, limit) || h.Reclaim(more, limit) && h.Take(more, limit)
}

// Reclaim is for a request that would be rejected instead of waiting. It cuts off the slow clients of large tenants that
// hold what is missing, and waits for the end of their requests. It reports whether there were any.
func (h *Hold) Reclaim(more, limit int64) bool {
	ends := h.cutOff(more, limit, false)
	if len(ends) == 0 {
		return false
	}
	timeout := time.NewTimer(cutTimeout)
	defer timeout.Stop()
	for _, ended := range ends {
		select {
		case <-ended:
		case <-timeout.C:
			return true
		}
	}
	return true
}

// cutOff cuts off the slowest clients, until their requests hold what is missing. The channels tell when these have ended.
func (h *Hold) cutOff(more, limit int64, waits bool) (ends []<-chan struct{}) {
	missing := h.usage.Used() + more - limit
	if missing <= 0 {
		return nil
	}
	slow := h.slowHolds(limit, waits)
	slices.SortFunc(slow, func(a, b slowHold) int { return cmp.Compare(b.behind, a.behind) })
	for _, s := range slow {
		if missing <= 0 {
			break
		}
		missing -= s.Held()
		if ended := s.client.Cut(); ended != nil {
			ends = append(ends, ended)
		}
	}
	return ends
}

type slowHold struct {
	*Hold
	behind time.Duration
}

// slowHolds returns the holds whose clients may be cut off for this one.
func (h *Hold) slowHolds(limit int64, waits bool) (slow []slowHold) {
	h.usage.mu.Lock()
	defer h.usage.mu.Unlock()
	if time.Since(h.of.reclaimed) < reclaimEvery {
		return nil
	}
	h.of.reclaimed = time.Now()
	for _, t := range h.usage.tenants {
		for other := t.first; other != nil; other = other.next {
			if delay := other.client.Delay(); other.Held() > 0 && h.displaces(t, delay, limit, waits) {
				slow = append(slow, slowHold{other, delay.Behind})
			}
		}
	}
	return slow
}

// displaces reports whether a client of a tenant must make room for this hold.
func (h *Hold) displaces(t *holder, delay slowclient.Delay, limit int64, waits bool) bool {
	held := t.held.Load()
	switch {
	case t == h.of:
		return waits && delay.Stalled >= longPatience
	case held < h.OfTenant(): // otherwise a greedy tenant could cut off the clients of modest ones
		return false
	case held > Reserve(limit):
		return delay.Behind >= shortPatience
	default:
		return waits && delay.Behind >= longPatience
	}
}
