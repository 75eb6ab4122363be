package remote

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/tenant/haclaim"
	"github.com/quorate/quorate/internal/wire"
)

// claims is the state of HA deduplication for the current part of a request.
type claims struct {
	haclaim.Request
	// of has the position in Claims for each series, or unclaimed, relabelledAway or foreignSeries.
	of []int32
	// missing has the times of the samples whose copy a lookup has not found, by series.
	missing map[int][]int64
}

const (
	unclaimed      = haclaim.Unclaimed
	relabelledAway = -2
	foreignSeries  = -3
	// lookupBytes limits the labels of one lookup.
	lookupBytes = 1 << 20
)

func (c *claims) reset() {
	clear(c.Claims)
	dropOutsized(&c.Claims, maxServers)
	dropOutsized(&c.Examples, keepExamples)
	*c = claims{Request: haclaim.Request{Claims: c.Claims[:0], Examples: c.Examples[:0]}, of: c.of[:0]}
}

// stored tells the judge that samples of the part are stored.
func (c *claims) stored() {
	for i := range c.Claims {
		if tell := c.Claims[i].Verdict.Stored; tell != nil {
			tell()
		}
	}
}

// eachTime visits the times of the samples of series i.
func (q *request) eachTime(i int, visit func(int64)) {
	var before wire.RequestSeries
	if i > 0 {
		before = q.Series[i-1]
	}
	for _, t := range q.Timestamps[before.FloatEnd:q.Series[i].FloatEnd] {
		visit(t)
	}
	for r := before.HistogramEnd; r < q.Series[i].HistogramEnd; r++ {
		visit(q.Histograms[r].Timestamp)
	}
}

// deduplicate gets a verdict on all series that name a server of an HA cluster.
func (s *screen) deduplicate(now time.Time) {
	c, config := &s.claims, &s.handler.config
	c.Tenant, c.Options, c.Import = s.tenant, s.options.Pairs, s.imported
	c.Forwarded, c.Connection, c.Labels = s.Forwarded, haclaim.ConnectionOf(s.ctx), labelsOnDemand{s.request}
	s.gather(now.Add(time.Duration(c.Options.Failover)).UnixMilli())
	switch {
	case config.Deduplicator != nil:
		config.Deduplicator.Decide(s.ctx, &c.Request)
		s.resolveDoubts()
		s.warning = cmp.Or(s.warning, c.Warning)
	case config.Turn != nil:
		for i := range c.Claims {
			s.askTurn(&c.Claims[i])
		}
	}
}

// gather groups the series into claims, and picks the examples. Samples after the horizon (ms) are early.
func (s *screen) gather(horizon int64) {
	c, positions := &s.claims, make(map[server]int32)
	var last *server
	var at int32
	mask, info := exampleMask(len(s.Series)), -1
	for i := range s.Series {
		f := s.factOf(i)
		isExample := f.traits.Up || s.Series[i].Key.Lo&mask == 0
		switch {
		case f.foreign:
			c.of = append(c.of, foreignSeries)
			continue
		case f.dropped:
			c.of = append(c.of, relabelledAway)
			continue
		case f.server == nil:
			c.of = append(c.of, unclaimed)
			if isExample {
				s.addExample(haclaim.Example{Series: i, Traits: f.traits})
			}
			continue
		case f.server != last:
			var known bool
			if at, known = positions[*f.server]; !known {
				at = int32(len(c.Claims))
				positions[*f.server] = at
				c.Claims = append(c.Claims, haclaim.Claim{Cluster: s.electionOf(f.server.pair), Replica: f.server.replica, Oldest: math.MaxInt64, Newest: haclaim.None, Early: haclaim.None})
			}
			last = f.server
		}
		c.of = append(c.of, at)
		claim := &c.Claims[at]
		claim.Series++
		claim.Up = claim.Up || f.traits.Up
		if f.info {
			info = i
		} else if isExample {
			s.addExample(haclaim.Example{Series: i, Traits: f.traits})
		}
		s.eachTime(i, func(t int64) {
			claim.Oldest = min(claim.Oldest, t)
			switch {
			case s.outOfBounds(t):
			case t > horizon:
				claim.Early = max(claim.Early, t)
			default:
				claim.Newest = max(claim.Newest, t)
			}
		})
	}
	if info >= 0 {
		s.checkResource(info)
	}
}

// askTurn gets a claim's verdict from Config.Turn.
func (s *screen) askTurn(c *haclaim.Claim) {
	keeps, err := s.handler.config.Turn(s.ctx, Server{Tenant: s.tenant, Pair: c.Cluster, Replica: c.Replica, Options: s.options.Pairs, Newest: s.request.newest()})
	c.Verdict = haclaim.Verdict{Err: err, Fate: func(t int64) haclaim.Fate {
		if keeps == nil || keeps(t) {
			return haclaim.Store
		}
		return haclaim.Drop
	}}
}

// resolveDoubts looks up the samples that the verdicts leave open.
func (s *screen) resolveDoubts() {
	if !slices.ContainsFunc(s.claims.Claims, func(c haclaim.Claim) bool { return c.Verdict.Fate != nil }) {
		return
	}
	var doubts []haclaim.Doubt
	var series []int
	size := 0
	for i, at := range s.claims.of {
		if at < 0 {
			continue
		}
		claim := &s.claims.Claims[at]
		if claim.Verdict.Fate == nil || claim.Verdict.Err != nil {
			continue
		}
		var times []int64
		s.eachTime(i, func(t int64) {
			if claim.Verdict.Fate(t) == haclaim.LookUp && !s.outOfBounds(t) {
				times = append(times, t)
			}
		})
		if len(times) == 0 {
			continue
		}
		if s.claims.missing == nil {
			s.claims.missing = make(map[int][]int64)
		}
		slices.Sort(times)
		canonical, err := s.canonicalLabels(nil, s.messages[i])
		if err != nil {
			s.claims.missing[i] = times // the Appender rejects the series
			continue
		}
		doubts, series = append(doubts, haclaim.Doubt{Claim: claim, Labels: canonical, Times: times}), append(series, i)
		if size += len(canonical); size >= lookupBytes {
			s.lookUp(doubts, series)
			doubts, series, size = doubts[:0], series[:0], 0
		}
	}
	if len(doubts) > 0 {
		s.lookUp(doubts, series)
	}
}

// lookUp resolves the doubts about some series. If that fails, their sender has to retry.
func (s *screen) lookUp(doubts []haclaim.Doubt, series []int) {
	err := s.handler.config.Deduplicator.LookUp(s.ctx, &s.claims.Request, doubts)
	if err != nil {
		err = quorate.Errorf(quorate.Unavailable, "look up the other HA replica's samples: %w", err)
		for i := range s.claims.Claims { // all of them, since claims may share a verdict
			s.claims.Claims[i].Verdict.Stored = nil
		}
	}
	for i, d := range doubts {
		s.claims.missing[series[i]], d.Claim.Verdict.Err = d.Times, err
	}
}

// keeps reports whether the verdict on the current series stores its sample at a time.
func (s *screen) keeps(t int64) bool {
	if s.verdict.Fate == nil {
		return true
	}
	if f := s.verdict.Fate(t); f != haclaim.LookUp {
		return f == haclaim.Store
	}
	_, missing := slices.BinarySearch(s.claims.missing[s.at], t)
	return missing
}
