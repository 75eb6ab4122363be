package hatracker

import (
	"context"
	"hash/maphash"
	"slices"
	"time"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/model/ledger"
	"github.com/quorate/quorate/internal/model/wire"
	"github.com/quorate/quorate/internal/write/haclaim"
)

// A held sample is usually stored by its server's next request. A series that has ended has none, so the judge stores these itself.

const (
	sweepEvery      = time.Second
	sweepsPerExpiry = 60
	// sweepTimeout limits the work for one account.
	sweepTimeout = 5 * time.Second
)

// release has samples of a series that are to be stored.
type release struct {
	labels  []byte
	samples []haclaim.Sample
}

// releases is a wire.LabelSource.
type releases []release

// CanonicalLabels implements wire.LabelSource.
func (r releases) CanonicalLabels(dst []byte, i int) ([]byte, error) {
	return append(dst, r[i].labels...), nil
}

// sweep returns the held samples that are due: in all targets, or in those that have changed.
func (a *account) sweep(now int64, all bool) (due releases) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if !all && !a.touched {
		return nil
	}
	h := &hearing{account: a, timing: a.timing, now: now, mayChange: true}
	due, a.unwritten, a.touched = a.unwritten, nil, false
	for t, touched := range a.waiting {
		if !all && !touched {
			continue
		}
		delete(a.waiting, t)
		for _, s := range t.series {
			if s.labels != nil {
				a.update(s, func() { due = a.sweepSeries(due, s, h) })
			}
		}
	}
	return due
}

func (a *account) sweepSeries(due releases, s *series, h *hearing) releases {
	h.released = nil
	for i := range s.senders {
		s.settle(&s.senders[i], s.senders[i].server.clock(h.now), h)
	}
	s.unpark(h)
	if len(h.released) > 0 {
		due = append(due, release{s.labels, h.released})
	}
	labels := s.labels
	s.labels = nil
	a.keepLabels(s, labels)
	return due
}

// storeDue stores the held samples of an account that are due. The next sweep repeats a write that fails.
func (t *Tracker) storeDue(ctx context.Context, a *account, all bool) {
	const seriesPerWrite = 2000
	for due := range slices.Chunk(a.sweep(t.now().UnixMilli(), all), seriesPerWrite) {
		out := wire.WriteRequest{Labels: due, Tally: new(ledger.Tally)}
		for _, r := range due {
			haclaim.AddSeries(&out, wire.SeriesKey{Hi: maphash.Bytes(t.seeds[0], r.labels), Lo: maphash.Bytes(t.seeds[1], r.labels)}, r.samples)
		}
		result, err := t.append(ctx, a.tenant, &out)
		t.metrics.rescued.Add(float64(result.Floats + result.Histograms))
		if err != nil && quorate.KindOf(err) != quorate.Invalid {
			a.mu.Lock()
			a.unwritten = append(a.unwritten, due...)
			a.mu.Unlock()
		}
	}
}

// Sweep stores the held samples that are due, and discards the accounts that another node judges now.
func (t *Tracker) Sweep(ctx context.Context) {
	for _, a := range t.table.all() {
		ctx, cancel := context.WithTimeout(ctx, sweepTimeout)
		judges, known := t.stillJudges(ctx, a)
		if judges {
			t.storeDue(ctx, a, true)
		}
		cancel()
		t.table.leave(a, known && !judges)
	}
}

// Run sweeps, and frees the memory of series that have ended, until the context ends.
func (t *Tracker) Run(ctx context.Context) {
	tick := time.NewTicker(sweepEvery)
	defer tick.Stop()
	for n := 1; ; n++ {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		t.Sweep(ctx)
		if n%sweepsPerExpiry == 0 {
			t.expire()
		}
	}
}

func (t *Tracker) expire() {
	for _, a := range t.table.all() {
		a.expire(t.now().UnixMilli())
		t.table.leave(a, false)
	}
}
