package writer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/prometheus/prometheus/model/value"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/tsdb/chunkenc"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/model/ledger"
	"github.com/quorate/quorate/internal/model/wire"
	"github.com/quorate/quorate/internal/read/lookup"
)

// A set leaves out the samples that may be those of a second sender; see wire.Guard. The functions here
// compare them with their neighbours in all sets, and send those again that may be stored (PROTOCOL 51).

// Samples reads the samples of tenants, with every write that was acknowledged before. *reader.Reader implements it.
type Samples interface {
	Querier(ctx context.Context, tenant quorate.TenantID, mint, maxt int64) (storage.Querier, error)
}

// errDoubtful is why rows are pending that a set has left out.
var errDoubtful = quorate.Errorf(quorate.Unavailable, "samples wait for a comparison with their series")

// doubt is a sample that its set has left out.
type doubt struct {
	row
	stamp
	isMarker     bool
	isCumulative bool
	point        wire.CumulativePoint

	// What the comparison has found.
	rival      stamp // zero if there is none
	isNeedless bool  // of a marker
}

// guardOfTurn returns the guard with which a turn begins.
func (q *request) guardOfTurn() wire.Guard {
	if q.m.Format() < wire.GuardFormat || q.writer.samples == nil {
		return 0
	}
	return q.in.Guard
}

// collectDoubts notes the doubtful samples of an applied part.
func (q *request) collectDoubts(p *part) {
	points, _ := q.in.Labels.(wire.PointSource)
	for _, n := range p.result.Doubtful {
		section, at := p.batch.RowOf(n)
		d := doubt{row: p.rows[section-wire.SectionFloats][at]}
		d.stamp, d.isMarker = q.stampOf(d.row)
		if points != nil {
			d.point, d.isCumulative = points.CumulativePoint(int(d.series))
		}
		q.doubts = append(q.doubts, d)
	}
}

func (q *request) stampOf(r row) (s stamp, isMarker bool) {
	if r.section == wire.SectionHistograms {
		h := q.in.Histograms[r.at]
		return stamp{h.Timestamp, h.StartTimestamp}, wire.IsStaleHistogram(h.Encoded)
	}
	if s.time = q.in.Timestamps[r.at]; len(q.in.StartTimestamps) > 0 {
		s.start = q.in.StartTimestamps[r.at]
	}
	return s, value.IsStaleNaN(q.in.Values[r.at])
}

// settleDoubts decides about the turn's doubtful samples, once all its other rows are stored.
func (q *request) settleDoubts(ctx context.Context) {
	doubts := q.doubts
	if len(doubts) == 0 || len(q.pending.rows) > 0 {
		return
	}
	if q.doubts = nil; q.failure != nil { // the sender retries, and a point's first series may have no verdict
		return
	}
	slices.SortFunc(doubts, func(a, b doubt) int { return cmp.Or(cmp.Compare(a.series, b.series), cmp.Compare(a.at, b.at)) })
	// Another day that is down must not hold up fresh samples, so the set decides by itself about those
	// without a verdict. If it knows of another writer, the sender has to retry.
	switch err := q.compare(ctx, doubts); {
	case err == nil:
		q.guard = 0
	case q.guard == wire.GuardStarts:
		q.fail(quorate.Errorf(quorate.Unavailable, "cumulative points cannot be compared with their series: %s", err.Error()))
		return
	default:
		q.writer.logger.Debug("doubtful samples cannot be compared with their series", "tenant_id", q.id, "err", err)
		q.guard &= wire.GuardStarts
	}
	for i := range doubts {
		q.settle(&doubts[i])
	}
}

// settle rejects a sample, drops it, or sends it again. Samples come in the order of the request.
func (q *request) settle(d *doubt) {
	if d.rival != (stamp{}) {
		q.rivalled.series, q.rivalled.by = d.series, d.rival
	} else if q.followsFirst(d) && int(q.rivalled.series) == d.point.First {
		d.rival = q.rivalled.by
	}
	switch {
	case d.rival != stamp{}:
		q.refuseRow(d.row, ledger.OtherWriter, func() error { return describeRival(d.start, d.rival.start) })
	case d.isNeedless && d.section == wire.SectionFloats:
		q.result.Floats++
		q.in.Tally.Add(ledger.OtherScraper, 1, nil)
	case d.isNeedless:
		q.result.Histograms++
		q.in.Tally.Add(ledger.OtherScraper, 1, nil)
	default:
		q.pending.add(atOnce, errDoubtful, d.row)
	}
}

// followsFirst reports whether the first series of a sample's point decides for it. The buckets of a
// histogram are in several sets, and two writers that begin at once could otherwise each keep some.
func (q *request) followsFirst(d *doubt) bool {
	return d.isCumulative && d.point.First != int(d.series) && !q.skip[d.point.First]
}

func describeRival(own, other int64) error {
	return fmt.Errorf("another process with the same resource writes this series; set the resource attribute service.instance.id "+
		"to a value of its own in each (start times: %s stored, %s rejected)", quorate.FormatTime(other), quorate.FormatTime(own))
}

// compare reads the neighbours of the samples that need it, and notes what follows from them.
// After an error, only those that were read before have a verdict.
func (q *request) compare(ctx context.Context, doubts []doubt) error {
	var names []string // canonical labels
	bySeries := make(map[string][]*doubt)
	for i := range doubts {
		d := &doubts[i]
		if decides := d.isMarker || d.isCumulative && !q.followsFirst(d); !decides {
			continue
		}
		canonical, ok := q.labels(d.series)
		if !ok {
			return errors.New("no memory for labels")
		}
		name := string(canonical)
		if bySeries[name] == nil {
			names = append(names, name)
		}
		bySeries[name] = append(bySeries[name], d)
	}
	for some := range slices.Chunk(names, lookup.FewSeries) {
		series, lists := make(lookup.Series, len(some)), make([][]*doubt, len(some))
		for i, name := range some {
			series[name], lists[i] = []int{i}, bySeries[name]
		}
		if err := q.compareInTime(ctx, series, lists); err != nil {
			return err
		}
	}
	return nil
}

// compareInTime gives one selection its own deadline. Together, those of a request take at most 15 s of a write's 25.
func (q *request) compareInTime(ctx context.Context, series lookup.Series, lists [][]*doubt) error {
	began := time.Now()
	ctx, cancel := context.WithTimeout(ctx, min(q.lookupTimeout(), q.writer.writeTimeout*15/25-q.comparing))
	defer cancel()
	err := q.compareSome(ctx, series, slices.Clone(lists))
	q.comparing += time.Since(began)
	if err != nil { // the verdicts may rest on a part of the samples
		for _, d := range slices.Concat(lists...) {
			d.rival, d.isNeedless = stamp{}, false
		}
	}
	return err
}

// compareSome compares the series of one selection. Their positions are those in lists.
func (q *request) compareSome(ctx context.Context, series lookup.Series, lists [][]*doubt) error {
	mint, maxt := lists[0][0].time, lists[0][0].time
	for _, list := range lists {
		slices.SortStableFunc(list, func(a, b *doubt) int { return cmp.Compare(a.time, b.time) })
		mint, maxt = min(mint, list[0].time), max(maxt, list[len(list)-1].time)
	}
	mint, maxt = mint-wire.WriterMemory, maxt+wire.WriterMemory
	querier, err := q.writer.samples.Querier(ctx, q.id, mint, maxt)
	if err != nil {
		return err
	}
	defer querier.Close() //nolint:errcheck // Each returns the errors of the read
	var stored []stamp
	err = series.Each(ctx, querier, mint, maxt, func(positions []int, samples chunkenc.Iterator) {
		for stored = stored[:0]; samples.Next() != chunkenc.ValNone; {
			stored = append(stored, stamp{samples.AtT(), samples.AtST()})
		}
		q.judge(lists[positions[0]], stored)
		lists[positions[0]] = nil
	})
	for _, unknown := range lists { // two writers may begin in one request
		q.judge(unknown, nil)
	}
	return err
}

// judge applies the rules to the doubtful samples of one series, which are in the order of their times.
func (q *request) judge(doubts []*doubt, stored []stamp) {
	n := neighbours{before: stored[:0:0], after: stored}
	for _, d := range doubts {
		n.moveTo(d.time)
		if d.isCumulative && !q.followsFirst(d) {
			d.rival = n.rivalOf(d.stamp, d.point.Slack)
		}
		d.isNeedless = d.isMarker && n.isScrapedAt(d.time) && !q.sends(d.series, n.after[0].time)
		if d.rival == (stamp{}) && !d.isNeedless {
			n.add(d.stamp)
		}
	}
}

// sends reports whether the request has a sample of a series at a time. That one is no other scraper's, even if another set has stored it first.
func (q *request) sends(series int32, at int64) bool {
	isAt := func(h wire.RequestHistogram) bool { return h.Timestamp == at }
	for i := range q.in.Series {
		if q.in.Series[i].Key != q.in.Series[series].Key {
			continue
		}
		from, to := q.in.RowsOf(i)
		if slices.Contains(q.in.Timestamps[from.FloatEnd:to.FloatEnd], at) || slices.ContainsFunc(q.in.Histograms[from.HistogramEnd:to.HistogramEnd], isAt) {
			return true
		}
	}
	return false
}
