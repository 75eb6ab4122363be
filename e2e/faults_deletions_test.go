//go:build faults

package e2e

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"
)

// deletionFaults lists what happens after samples of a past day were deleted.
func deletionFaults() []fault {
	const kind = "deletion"
	return []fault{
		{kind, "in an open day, and a node is killed in its seal", func(r *trial) {
			d := r.warmDay()
			r.writeDay(r.nodes[0], d)
			r.flush(r.nodes[0])
			r.deleteFromDay(d)
			r.interruptSeal(d, 1, r.kill)
		}},
		{kind, "in a sealed day, and all nodes lose power while it is rewritten", func(r *trial) {
			d := r.warmDay()
			r.writeAndSeal(r.nodes[0], d)
			r.deleteFromDay(d)
			r.interruptSeal(d, 3, r.cutPower)
		}},
		{kind, "in a cold day, while a node is down", func(r *trial) {
			d, down := r.coldDay(), r.nodes[2]
			r.writeAndSeal(r.nodes[0], d)
			r.kill(down)
			r.deleteFromDay(d)
			r.start(down)
		}},
	}
}

// deleteFromDay deletes what a day has of a series of histograms, and of one of floats.
func (r *trial) deleteFromDay(d pastDay) {
	first := int(d) * ticksPerDay
	last := first + slices.IndexFunc(r.past.ticks[first:], func(a attempt) bool { return a.outcome == unsent }) - 1
	histograms := r.past.histograms * r.random.IntN(r.past.width/r.past.histograms)
	for _, series := range []int{histograms, histograms + 1} {
		r.note("delete series %d of %s", series, r.date(d))
		r.await("a deletion", func() error {
			status, text := r.checker.delete(r.t.Context(), r.nodes[0].url(""), deletion{seriesID: seriesID{r.past.number, series}, first: first, last: last})
			if r.expect(status/100 != 4, "a deletion is rejected: %d %s", status, text); status/100 != 2 {
				return fmt.Errorf("%d %s", status, text)
			}
			return nil
		})
	}
}

// deleteMeanwhile has some nodes delete samples of the last seconds before the call, until stop is
// called. It leaves later samples alone: a write that hangs in a broken link may arrive after the deletion.
func (r *trial) deleteMeanwhile(nodes []*server) (stop func()) {
	const pace, ticks = 2 * time.Second, 10
	random, before := rand.New(rand.NewPCG(r.random.Uint64(), 0)), time.Now().Add(-time.Second).UnixMilli()
	going, cancel := context.WithCancel(r.t.Context())
	var deleting sync.WaitGroup
	deleting.Go(func() {
		for ; going.Err() == nil; pause(going, pace) {
			w, s := r.load.writers[random.IntN(len(r.load.writers))], nodes[random.IntN(len(nodes))]
			last := int((before - w.start) / w.step)
			d := deletion{seriesID: seriesID{w.number, w.oldest(last) + random.IntN(w.width)}, first: max(0, last-ticks), last: last}
			ctx, done := context.WithTimeout(going, probeTimeout)
			if status, text := r.checker.delete(ctx, s.url(""), d); status/100 == 4 {
				r.checker.broke(fmt.Errorf("%s rejects a deletion: %d %s", s.name(), status, text))
			}
			done()
		}
	})
	return func() {
		cancel()
		deleting.Wait()
	}
}
