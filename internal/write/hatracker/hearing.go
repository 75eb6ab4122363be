package hatracker

import (
	"slices"

	"github.com/quorate/quorate/internal/write/haclaim"
)

// hearing is the work of an account on a question, or on its held samples.
type hearing struct {
	account *account
	timing  timing
	// now is the node's clock.
	now                        int64
	imported, noMemory, sweeps bool
	// waiting has the series that have begun to wait, and contenders the targets whose owner is overdue.
	waiting    []*series
	contenders map[*target]contender
	// previous is the sender of the claim before.
	previous *sender
	// released are the held samples that are to be stored.
	released releases
}

// wait has the sweep look at a series, since no further request may have it. It returns Undecided.
func (h *hearing) wait(s *series) haclaim.Fate {
	if _, waits := h.account.waiting[s]; !waits {
		h.account.waiting[s] = struct{}{}
		h.waiting = append(h.waiting, s)
	}
	return haclaim.Undecided
}

func (h *hearing) release(s *series, x *haclaim.Sample) {
	if n := len(h.released); n == 0 || !slices.Equal(h.released[n-1].labels, s.labels) {
		h.released = append(h.released, release{labels: s.labels})
	}
	last := &h.released[len(h.released)-1]
	last.samples = append(last.samples, *x)
}

func (h *hearing) settle(s *series) {
	h.account.update(s, func() { s.settle(h) })
}

// conclude decides what depends on several series, now that all their samples are known.
func (h *hearing) conclude() {
	if !h.sweeps {
		for _, s := range h.waiting {
			h.settle(s)
		}
	}
	contenders := h.contenders
	h.contenders = nil
	for t, c := range contenders {
		t.failOver(c, h)
	}
	h.waiting = nil
}
