//go:build faults

package e2e

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"
)

// pastDay counts the days from the oldest that a run writes to.
type pastDay int

const (
	// pastDays end with the day before yesterday. The first daysOfAKind are older than
	// the policy's local_for, and the last daysOfAKind are not.
	pastDays, daysOfAKind = 20, 6
	pastStep              = 2 * time.Minute
	ticksPerDay           = int(24 * time.Hour / pastStep)
)

// dayFaults lists what happens while a past day is sealed or cold. A day that is drawn again
// gets its samples in an overlay.
func dayFaults() []fault {
	return []fault{
		{"seal", "one node is down", (*trial).sealWithoutOne},
		{"seal", "one node is killed in it", func(r *trial) { r.interruptSeal(r.warmDay(), 1, r.kill) }},
		{"seal", "all nodes lose power in it", func(r *trial) { r.interruptSeal(r.warmDay(), 3, r.cutPower) }},
		{"cold day", "all nodes lose power while it cools", (*trial).interruptCooling},
		{"cold day", "all nodes start without the archive", (*trial).startWithoutArchive},
		{"cold day", "late samples, and two nodes are killed", func(r *trial) {
			d := r.coldDay()
			r.writeAndSeal(r.nodes[0], d)
			r.interruptSeal(d, 2, r.kill)
		}},
	}
}

// newPastWriter returns a writer whose ticks cover the past days. Only writeDay sends them.
func newPastWriter(number int) *writer {
	start := time.Now().UTC().Truncate(24*time.Hour).AddDate(0, 0, -pastDays-1)
	return &writer{
		shape:  shape{start: start.UnixMilli(), step: pastStep.Milliseconds(), width: 20, histograms: 5},
		number: number, tenant: "pear", ticks: make([]attempt, pastDays*ticksPerDay),
	}
}

func (r *trial) coldDay() pastDay { return pastDay(r.random.IntN(daysOfAKind)) }

func (r *trial) warmDay() pastDay { return pastDays - 1 - r.coldDay() }

func (r *trial) midnight(d pastDay) time.Time {
	return time.UnixMilli(r.past.time(int(d) * ticksPerDay)).UTC()
}

func (r *trial) date(d pastDay) string { return r.midnight(d).Format(time.DateOnly) }

func (r *trial) writeFirstDays() {
	r.awaitCtl(r.nodes[0], "policies", "alter", "default", "--local-for=12d")
	r.writeAndSeal(r.nodes[0], r.warmDay())
	r.writeAndSeal(r.nodes[0], r.coldDay())
}

// writeDay has a node acknowledge the next samples of a past day.
func (r *trial) writeDay(s *server, d pastDay) {
	r.note("write to %s on %s", r.date(d), s.name())
	w, first := r.past, int(d)*ticksPerDay
	w.urls = []string{s.url("/api/v1/write")}
	for range 2 {
		free := slices.IndexFunc(w.ticks[first:first+ticksPerDay], func(a attempt) bool { return a.outcome == unsent })
		if free < 0 {
			r.t.Fatalf("the run is too long: %s has no free tick", r.date(d))
		}
		w.pending = first + free
		r.await("a write to "+r.date(d), func() error {
			r.expectRunning(s)
			ctx, cancel := context.WithTimeout(r.t.Context(), time.Minute)
			defer cancel()
			status, text, err := w.send(ctx, http.DefaultClient, w.next(ctx))
			if w.record(w.pending, err == nil && status/100 == 2, err == nil, false); err != nil || status/100 == 2 {
				return err
			}
			r.expect(status == http.StatusServiceUnavailable, "a write to %s: %d %s", r.date(d), status, text)
			return fmt.Errorf("%d %s", status, text)
		})
	}
}

func (r *trial) writeAndSeal(s *server, d pastDay) {
	r.writeDay(s, d)
	r.seal(s, d)
}

// seal seals a day. If it is old enough, it waits until the running nodes have given up its files.
func (r *trial) seal(s *server, d pastDay) {
	r.awaitCtl(s, "buckets", "seal", r.date(d))
	if d >= daysOfAKind {
		return
	}
	r.await(r.date(d)+" to be cold", every(time.Second, func() error {
		for _, set := range r.setsOf(s, d) {
			if !set.Cold {
				return fmt.Errorf("set %d is not", set.Set)
			}
			for _, node := range r.running() {
				if files := r.glob(r.dataDir(node), fmt.Sprintf("sets/%d-*/*.qblock", set.Set)); len(files) > 0 {
					return fmt.Errorf("%s has %s", node.name(), files)
				}
			}
		}
		return nil
	}))
}

// setsOf returns the newest set of each shard of a day, if that has any.
func (r *trial) setsOf(s *server, d pastDay) []listedSet {
	var sets []listedSet
	r.await("the sets", func() (err error) {
		sets, err = r.setsAt(s, r.midnight(d))
		return err
	})
	return slices.DeleteFunc(slices.Clone(sets), func(set listedSet) bool {
		return slices.ContainsFunc(sets, func(other listedSet) bool { return other.Shard == set.Shard && other.Set > set.Set })
	})
}

func (r *trial) sealWithoutOne() {
	a, b, _ := r.pick()
	d := r.warmDay()
	r.writeDay(a, d)
	r.kill(a)
	r.writeAndSeal(b, d)
	r.start(a)
}

// interruptSeal ends some nodes within about a second after a seal was asked for.
func (r *trial) interruptSeal(d pastDay, count int, end func(...*server)) {
	a, _, _ := r.pick()
	r.writeDay(a, d)
	status, text := a.within(r.t, time.Minute, http.MethodPost, fmt.Sprint("/api/v1/admin/seal?timeout=200ms&start=", r.midnight(d).Unix()), nil)
	r.expect(status/100 != 4, "%s rejects the seal: %d %s", a.name(), status, text)
	r.outage(count, end)
	r.seal(a, d)
}

func (r *trial) interruptCooling() {
	a, _, _ := r.pick()
	d := r.coldDay()
	r.writeDay(a, d)
	r.awaitCtl(a, "buckets", "seal", r.date(d))
	r.hold(0, 4*time.Second)
	r.outage(3, r.cutPower)
	r.seal(a, d)
}

// startWithoutArchive expects writes to go on. A read of a cold day may fail, but not leave it out.
func (r *trial) startWithoutArchive() {
	r.writeAndSeal(r.nodes[0], r.coldDay())
	r.unmountArchive()
	defer r.mountArchive()
	r.outage(3, r.kill)
	r.awaitWrites(r.nodes...)
	r.note("a read of all days returns: %v", r.readFrom(r.t.Context(), r.nodes[0], r.lately()))
}
