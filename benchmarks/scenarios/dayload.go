package main

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/internal/base/waiting"
)

// dayPhase is a part of the run.
type dayPhase string

const (
	phaseDay      dayPhase = "day"      // until the samples have caught up with the clock
	phaseMidnight dayPhase = "midnight" // across the border of the buckets
	phaseNight    dayPhase = "night"    // the late window
	phaseSettle   dayPhase = "settle"   // flushes and uploads of the night end, so that they do not count as rest
	phaseRest     dayPhase = "rest"
	phaseSeal     dayPhase = "seal"
	phaseUpload   dayPhase = "upload"  // until the archive has the sealed day
	phaseMorning  dayPhase = "morning" // what is left of the hold
)

// paced reports whether a phase has the real rate, and not the maximum.
func (p dayPhase) paced() bool { return p != phaseDay && p != phaseNight }

// send sends the samples of all phases.
func (r *dayRun) send(ctx context.Context) error {
	p := r.plan
	before := func(round int) func() bool { return func() bool { return r.feed.Rounds() < round } }

	r.record.enter(phaseDay)
	evening := before(p.midnightRound - p.holdRounds/2)
	if err := r.rush(ctx, func() bool { return evening() && r.feed.Time().Before(time.Now()) }); err != nil {
		return err
	}
	// A machine that is slower than expected stays behind the clock.
	due := time.Now()
	r.result.behind = max(0, due.Sub(r.feed.Time()))
	due = r.feed.Time().Add(r.result.behind)

	r.record.enter(phaseMidnight)
	if err := r.pace(ctx, &due, before(p.midnightRound+p.holdRounds/2)); err != nil {
		return err
	}
	r.record.enter(phaseNight)
	if err := r.rush(ctx, before(p.sealRound-p.holdRounds-p.holdRounds/2)); err != nil {
		return err
	}
	due = time.Now()
	r.record.enter(phaseSettle)
	if err := r.pace(ctx, &due, before(p.sealRound-p.holdRounds)); err != nil {
		return err
	}
	r.record.enter(phaseRest)
	if err := r.pace(ctx, &due, before(p.sealRound)); err != nil {
		return err
	}
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return r.sealAndUpload(ctx) })
	g.Go(func() error {
		held := before(p.sealRound + p.holdRounds)
		return r.pace(ctx, &due, func() bool { return held() || r.record.now().phase != phaseMorning })
	})
	return g.Wait()
}

// rush sends rounds as fast as the server takes them, while more says so.
func (r *dayRun) rush(ctx context.Context, more func() bool) error {
	for more() {
		if err := r.feed.Send(ctx); err != nil {
			return err
		}
		r.record.reached(r.feed.Time())
	}
	return nil
}

// pace sends rounds at the real rate, while more says so. It moves due on to the next round.
func (r *dayRun) pace(ctx context.Context, due *time.Time, more func() bool) error {
	for ; more(); *due = due.Add(r.Interval) {
		if err := r.feed.SendFrom(ctx, *due); err != nil {
			return err
		}
		r.record.reached(r.feed.Time())
	}
	return nil
}

// sealAndUpload asks for the seal, which the server would begin when its own clock has passed the
// late window. It returns when the archive has the sealed day.
func (r *dayRun) sealAndUpload(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Hour)
	defer cancel()
	s := r.cluster.nodes[0]
	r.record.enter(phaseSeal)
	target := fmt.Sprintf("%s/api/v1/admin/seal?timeout=1h&start=%d", s.admin, r.plan.start.Unix()+1)
	sealed, err := dataOf[struct{ Sets []sealedSet }](s.call(ctx, http.MethodPost, target, nil))
	if err != nil {
		return err
	}
	r.record.enter(phaseUpload)
	for _, set := range sealed.Sets {
		r.result.sealed.Samples += set.Samples
		r.result.sealed.Bytes += set.Bytes
	}
	if err := os.MkdirAll(r.archive, 0o700); err != nil { // a late archive appears now
		return err
	}
	for {
		archived, err := s.hasArchived(ctx, r.plan.start)
		if err != nil {
			return fmt.Errorf("wait for the upload: %w", err)
		}
		if archived {
			r.record.enter(phaseMorning)
			return nil
		}
		if err := waiting.For(ctx, r.Interval/5); err != nil {
			return fmt.Errorf("wait for the upload: %w", err)
		}
	}
}

// hasArchived reports whether the archive has all sets of the bucket that covers a time.
func (s *server) hasArchived(ctx context.Context, at time.Time) (bool, error) {
	type listed struct {
		Start, End     time.Time
		Sets, Archived int
	}
	buckets, err := dataOf[[]listed](s.call(ctx, http.MethodGet, s.admin+"/api/v1/admin/buckets", nil))
	return slices.ContainsFunc(buckets, func(b listed) bool {
		return !at.Before(b.Start) && at.Before(b.End) && b.Archived == b.Sets
	}), err
}
