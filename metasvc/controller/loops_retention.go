package controller

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/quorate/quorate/metasvc/clusterstate"
)

// planRetention drops buckets that are past their policy's retention, oldest first,
// if the clock can be trusted. If buckets must wait because the clock may have
// jumped, it returns an error, so that an operator sees it. It keeps the buckets that a
// node's files may ask for; the list of problems reports that. It also keeps those that
// retention filters or a grace need.
//
// A full disk cannot wait until the clock has run evenly for an hour. So while a node is short
// of space, those buckets are dropped before that whose age the stored samples prove. Nor does a
// policy's own grace hold any then.
func planRetention(v view) (actions []Action, err error) {
	if v.state.MayBeginGraces() {
		return []Action{action(LoopRetention, "begin the grace of retentions that only hid samples", clusterstate.BeginGraces{Term: v.term, Now: v.now.UnixMilli()})}, nil
	}
	if !v.steady && !v.shortOfSpace() {
		return nil, nil
	}
	declared, known := v.declared()
	if !known {
		return nil, nil
	}
	now := v.now.UnixMilli()
	if v.steady && v.state.MayRedate(now) {
		return []Action{action(LoopRetention, "correct changes of retentions that are dated in the future", clusterstate.RedateChanges{Term: v.term, Now: now})}, nil
	}
	var failed error
	for _, p := range clusterstate.ByKey(v.state.Policies) {
		kept := *p
		kept.Retention, _ = declared.Longest(p)
		if v.shortOfSpace() {
			kept.Retention = max(kept.Retention, v.state.RetentionWithoutLeftovers(p))
		} else {
			kept.Retention = max(kept.Retention, v.state.KeptFor(p, now))
		}
		proven, expiry := expiredBySamples(v.state, &kept), v.expiry()
		if !v.steady && proven > math.MinInt64 {
			expiry = v.state.ProvenExpiry(now, min(now, proven+kept.Retention.Milliseconds()))
		}
		for _, b := range v.state.BucketsOf[p.ID] {
			if b.State == clusterstate.BucketDropping { // its sets may be gone
				continue
			}
			end := v.state.ReadEnd(b)
			certain := v.steady || end <= proven
			if !kept.Expired(end, now) || !certain || expiry.Holder(b) != nil {
				continue
			}
			if r := v.state.CheckClock(p, now); r != nil {
				failed = r
				break
			}
			actions = append(actions, action(LoopRetention, fmt.Sprintf("drop bucket %d %v of policy %q", b.ID, b.Range, p.Name),
				clusterstate.BeginDrop{Bucket: b.ID, Term: v.term, Now: now}))
		}
	}
	if len(actions) > 0 {
		return actions, nil // what failed will fail again after these actions
	}
	return nil, failed
}

// declared returns what the nodes' files ask for. known is false if one may ask for any retention.
func (v view) declared() (all Declarations, known bool) {
	all = Declared(v.state.NodesByNumber(), slices.Values(v.beats), v.leadingSince, v.now)
	return all, !v.nodesDeclare || len(all.Unknown()) == 0
}

// expiredBySamples returns a time (ms) after which the sealed samples of a policy cover its whole
// retention, or math.MinInt64. It reads no clock. It adds up the time that the samples of each bucket
// span, because the newest sample alone proves nothing: a wrong clock may have written it.
func expiredBySamples(s *clusterstate.State, p *clusterstate.Policy) int64 {
	var covered int64
	for _, b := range slices.Backward(s.BucketsOf[p.ID]) {
		var longest int64
		for _, id := range b.SetIDs {
			if set := s.Sets[id]; set != nil && set.Sealed != nil && set.Sealed.File.Samples > 0 {
				longest = max(longest, min(set.Sealed.File.MaxTime, b.Range.End)-set.Sealed.File.MinTime)
			}
		}
		if covered += longest; covered >= p.Retention.Milliseconds() {
			return b.Range.Start
		}
	}
	return math.MinInt64
}

// steadyClock notes since when the wall clock has run evenly, that is, has advanced
// like the monotonic clock. It belongs to Controller.Run.
type steadyClock struct {
	since time.Time
	wall  time.Time // since without its monotonic reading
}

// observe compares a reading of both clocks with the earlier ones. If the wall
// clock was set or the machine slept, the time starts again.
func (c *steadyClock) observe(now time.Time) {
	wall, monotonic := now.Round(0).Sub(c.wall), now.Sub(c.since)
	if c.since.IsZero() || (wall-monotonic).Abs() > clusterstate.ClockTolerance {
		c.since, c.wall = now, now.Round(0)
	}
}

// runs reports whether the clock has run evenly for d.
func (c *steadyClock) runs(now time.Time, d time.Duration) bool { return now.Sub(c.since) >= d }
