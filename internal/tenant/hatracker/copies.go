package hatracker

import (
	"cmp"
	"context"
	"math"
	"slices"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/tsdb/chunkenc"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/query/lookup"
	"github.com/quorate/quorate/internal/tenant/haclaim"
)

// apart is the distance from which samples get lookups of their own. Otherwise, one sample with a
// wrong time would make a request read the whole history of its series, and time out at each retry.
const apart = time.Hour

// LookUp implements haclaim.Judge. It keeps the samples that fall into a gap of their series.
func (e *Elections) LookUp(ctx context.Context, r *haclaim.Request, doubts []haclaim.Doubt) error {
	rest := make([]*haclaim.Doubt, len(doubts))
	for i := range doubts {
		rest[i] = &doubts[i]
	}
	slices.SortFunc(rest, func(a, b *haclaim.Doubt) int { return cmp.Compare(a.Times[0], b.Times[0]) })
	for len(rest) > 0 {
		n, mint, maxt := 1, rest[0].Times[0], slices.Max(rest[0].Times)
		for ; n < len(rest) && rest[n].Times[0] < maxt+apart.Milliseconds(); n++ {
			maxt = max(maxt, slices.Max(rest[n].Times))
		}
		if err := e.lookUpRange(ctx, r, rest[:n], mint, maxt); err != nil {
			return err
		}
		rest = rest[n:]
	}
	return nil
}

// lookUpRange resolves doubts whose samples are from mint to maxt.
func (e *Elections) lookUpRange(ctx context.Context, r *haclaim.Request, doubts []*haclaim.Doubt, mint, maxt int64) error {
	gap, series := timingOf(r).gap().Milliseconds(), make(lookup.Series, len(doubts))
	for i, d := range doubts {
		series.Add(d.Labels, i)
	}
	mint, maxt = max(mint, math.MinInt64+gap)-gap, min(maxt, math.MaxInt64-gap)+gap
	q, err := e.querier(ctx, r.Tenant, mint, maxt)
	if err != nil {
		return err
	}
	defer q.Close() //nolint:errcheck // all data has been read
	known := make([]bool, len(doubts))
	err = series.Times(ctx, q, mint, maxt, func(i int, stored []int64) {
		d := doubts[i]
		d.Times = slices.DeleteFunc(d.Times, func(t int64) bool { return hasCopy(stored, t, gap) })
		if known[i] = len(stored) > 0; known[i] && len(d.Times) > 0 {
			e.filling.note(senderOf(r, d.Claim), e.now())
		}
	})
	if err != nil {
		return err
	}
	unknown := make(map[*haclaim.Claim][]*haclaim.Doubt)
	for i, d := range doubts {
		if !known[i] {
			unknown[d.Claim] = append(unknown[d.Claim], d)
		}
	}
	for claim, list := range unknown {
		if err := e.judgeUnknown(ctx, q, r, claim, list); err != nil {
			return err
		}
	}
	return nil
}

// hasCopy reports whether a series has a sample at t, or samples on both sides that are at most gap
// apart. One side is not enough: that sample may be the sender's own.
func hasCopy(stored []int64, t, gap int64) bool {
	i, found := slices.BinarySearch(stored, t)
	return found || i > 0 && i < len(stored) && stored[i]-stored[i-1] <= gap
}

// judgeUnknown judges series of which nothing is stored. A period that has ended keeps the series
// that its own replica has sent, so they are dropped if the group has other samples of that time.
// That does not hold for a sender that is filling a gap, since these samples may be its own.
func (e *Elections) judgeUnknown(ctx context.Context, q storage.Querier, r *haclaim.Request, c *haclaim.Claim, doubts []*haclaim.Doubt) error {
	probes := probesOf(doubts, timingOf(r).gap().Milliseconds())
	first, last := probes[0], probes[len(probes)-1]
	from, election := senderOf(r, c), e.meta.Map().Election(r.Tenant, c.Cluster)
	drop := election != nil && last < election.Current().From && !e.filling.has(from) && len(probes) <= maxProbes
	// The group of a confined token has a suffix and matches nothing, so others' samples never drop its own.
	group := &labels.Matcher{Type: labels.MatchEqual, Name: r.Options.ClusterLabel, Value: c.Cluster}
	for _, t := range probes {
		if !drop {
			break
		}
		var err error
		if drop, err = hasSample(ctx, q, group, t, t+timingOf(r).lead().Milliseconds()); err != nil {
			return err
		}
	}
	if !drop {
		e.filling.note(from, e.now())
		return nil
	}
	for _, d := range doubts {
		d.Times = nil
	}
	e.warn(r, "%d series that only replica %q of HA cluster %q has are dropped, because another replica was stored at %s; to store them, send them with the header %s",
		len(doubts), c.Replica, c.Cluster, quorate.FormatTime(first), quorate.ImportHeader)
	return nil
}

// maxProbes limits the reads of judgeUnknown. Series that need more are stored.
const maxProbes = 8

// probesOf returns the first and the last time of the samples, and so many others that each sample
// is at one of them, or between two that are at most gap apart.
func probesOf(doubts []*haclaim.Doubt, gap int64) (probes []int64) {
	times := make([]int64, 0, len(doubts))
	for _, d := range doubts {
		times = append(times, d.Times...)
	}
	slices.Sort(times)
	times = slices.Compact(times)
	for i, t := range times {
		if i == 0 || i == len(times)-1 || times[i+1] > probes[len(probes)-1]+gap {
			probes = append(probes, t)
		}
	}
	return probes
}

// hasSample reports whether any matching series has a sample from mint to maxt.
func hasSample(ctx context.Context, q storage.Querier, m *labels.Matcher, mint, maxt int64) (bool, error) {
	var it chunkenc.Iterator
	set := q.Select(ctx, false, &storage.SelectHints{Start: mint, End: maxt}, m)
	for set.Next() {
		if it = set.At().Iterator(it); it.Seek(mint) != chunkenc.ValNone && it.AtT() <= maxt {
			return true, nil
		}
		if err := it.Err(); err != nil {
			return false, err
		}
	}
	return false, set.Err()
}
