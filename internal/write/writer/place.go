package writer

import (
	"errors"
	"fmt"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/model/ledger"
	"github.com/quorate/quorate/internal/model/wire"
	"github.com/quorate/quorate/metasvc/clusterstate"
)

// placePending sorts the rows that the previous round has left into batches.
func (q *request) placePending() {
	rows := q.pending.take()
	q.recycle()
	q.uncovered = q.uncovered[:0]
	for len(rows) > 0 {
		r, n := rows[0], uint32(1)
		for r.section == wire.SectionFloats && int(n) < len(rows) && rows[n] == (row{r.section, r.series, r.at + n}) {
			n++
		}
		for end := r.at + n; r.at < end; r.at++ {
			if p := q.placeRow(r); p != nil && r.at+1 < end {
				r.at += q.placeRun(p, r.series, r.at+1, end)
			}
		}
		rows = rows[n:]
	}
}

// metadata returns a row of metadata. Each entry of the request makes two rows: the
// newest of its family, and one under a name of its own.
func (q *request) metadata(r row) wire.Metadata {
	m := q.in.Metadata[r.at/2]
	if r.at%2 == 1 {
		return m.Entry()
	}
	return m
}

// placeRow returns the part that has taken a sample or exemplar, or nil.
func (q *request) placeRow(r row) *part {
	t := q.timestamp(r)
	b := q.current
	if b == nil || !b.valid.Contains(t) {
		if b = q.bucketAt(r, t); b == nil {
			return nil
		}
		q.current = b
	}
	if r.section == wire.SectionMetadata {
		q.placeMetadata(b, r)
		return nil
	}
	if b.expiring != nil && !q.checkSeries(r, b.expiring, b.bucket.Range.End) {
		return nil
	}
	shard := int(q.routes[r.series].Hash % uint64(len(b.chains)))
	p := q.partFor(b, shard, r.section)
	if p == nil {
		q.parkShard(b.bucket, shard, r)
		return nil
	}
	name, ok := q.nameIn(p, r.series)
	if !ok {
		return nil
	}
	p.batch.Check += p.lastCheck
	p.rows[r.section-wire.SectionFloats] = append(p.rows[r.section-wire.SectionFloats], r)
	switch r.section {
	case wire.SectionFloats:
		p.batch.Series = append(p.batch.Series, name)
		p.batch.Timestamps = append(p.batch.Timestamps, t)
		p.batch.Values = append(p.batch.Values, q.in.Values[r.at])
		if len(q.in.StartTimestamps) > 0 {
			p.batch.StartTimestamps = append(p.batch.StartTimestamps, q.in.StartTimestamps[r.at])
		}
	case wire.SectionHistograms:
		h := &q.in.Histograms[r.at]
		p.batch.HistogramSeries = append(p.batch.HistogramSeries, name)
		p.batch.HistogramTimestamps = append(p.batch.HistogramTimestamps, t)
		p.batch.HistogramStartTimestamps = append(p.batch.HistogramStartTimestamps, h.StartTimestamp)
		p.batch.Histograms = append(p.batch.Histograms, h.Encoded)
		q.fill(p, len(h.Encoded))
	case wire.SectionExemplars:
		e := &q.in.Exemplars[r.at]
		p.batch.ExemplarSeries = append(p.batch.ExemplarSeries, name)
		p.batch.ExemplarTimestamps = append(p.batch.ExemplarTimestamps, t)
		p.batch.ExemplarValues = append(p.batch.ExemplarValues, e.Value)
		p.batch.ExemplarLabels = append(p.batch.ExemplarLabels, e.Labels)
		q.fill(p, len(e.Labels))
	case wire.SectionMetadata: // placed above
	}
	return p
}

// placeKnown places a float as placeRow would, if that needs no decision: its series has a ref,
// and its batch was begun and has room. Otherwise it changes nothing and returns false.
func (q *request) placeKnown(series int32, at uint32) bool {
	b, t := q.current, q.in.Timestamps[at]
	if b == nil || !b.valid.Contains(t) || b.expiring != nil {
		return false
	}
	route := &q.routes[series]
	chain := b.chains[route.Hash%uint64(len(b.chains))]
	if len(chain) == 0 {
		return false
	}
	p := chain[len(chain)-1]
	if route.Set != p.number || !p.takes(wire.SectionFloats) {
		return false
	}
	p.batch.Check += wire.RefCheckOf(route.Ref, route.Hash)
	p.rows[0] = append(p.rows[0], row{wire.SectionFloats, series, at})
	p.batch.Series = append(p.batch.Series, wire.ByRef(route.Ref))
	p.batch.Timestamps = append(p.batch.Timestamps, t)
	p.batch.Values = append(p.batch.Values, q.in.Values[at])
	if len(q.in.StartTimestamps) > 0 {
		p.batch.StartTimestamps = append(p.batch.StartTimestamps, q.in.StartTimestamps[at])
	}
	return true
}

// placeRun adds the floats from..end of a series to the part that has just taken the one before,
// while they are of its bucket, and fit into the part. It returns how many it has added.
// A backfill has thousands of them.
func (q *request) placeRun(p *part, series int32, from, end uint32) uint32 {
	room := maxPartRows - p.batch.Rows()
	to, rows := from, &p.rows[0]
	for ; to < end && int(to-from) < room && q.current.valid.Contains(q.in.Timestamps[to]); to++ {
		*rows = append(*rows, row{wire.SectionFloats, series, to})
		p.batch.Series = append(p.batch.Series, p.lastRow)
		p.batch.Check += p.lastCheck
	}
	p.batch.Timestamps = append(p.batch.Timestamps, q.in.Timestamps[from:to]...)
	p.batch.Values = append(p.batch.Values, q.in.Values[from:to]...)
	if len(q.in.StartTimestamps) > 0 {
		p.batch.StartTimestamps = append(p.batch.StartTimestamps, q.in.StartTimestamps[from:to]...)
	}
	return to - from
}

// placeMetadata sends metadata to the set of the current bucket that the family's name
// hashes to. So one set has all of it, whichever series carry it.
func (q *request) placeMetadata(b *bucketParts, r row) {
	m := q.metadata(r)
	start := len(q.arena)
	q.arena = wire.AppendLabel(q.arena, "__name__", m.Family)
	shard := int(wire.ShardHash(q.id, q.arena[start:]) % uint64(len(b.chains)))
	q.arena = q.arena[:start]
	p := q.partFor(b, shard, r.section)
	if p == nil {
		q.parkShard(b.bucket, shard, r)
		return
	}
	p.rows[wire.SectionMetadata-wire.SectionFloats] = append(p.rows[wire.SectionMetadata-wire.SectionFloats], r)
	p.batch.Metadata = append(p.batch.Metadata, m)
	q.fill(p, len(m.Family)+len(m.Type)+len(m.Unit)+len(m.Help))
}

// fill records that a part has n more bytes.
func (q *request) fill(p *part, n int) {
	p.bytes += n
	q.turn.bytes += n
}

// nameIn returns how a part's batch names a series: by its ref in the set, or by a
// definition with its labels if the ref is unknown.
func (q *request) nameIn(p *part, series int32) (wire.RowSeries, bool) {
	// A file of lines repeats a series for each sample. One definition serves them all.
	if p.lastSeries >= 0 && q.in.Series[p.lastSeries].Key == q.in.Series[series].Key {
		return p.lastRow, true
	}
	route := &q.routes[series]
	name, check := wire.ByRef(route.Ref), wire.RefCheckOf(route.Ref, route.Hash)
	if route.Set != p.number {
		labels, ok := q.labels(series)
		if !ok {
			return 0, false
		}
		name, check = p.define(series, labels, route.Hash), 0
		q.fill(p, len(labels))
	}
	p.lastSeries, p.lastRow, p.lastCheck = series, name, check
	return name, true
}

// partFor returns the part for the next row of a shard, or nil if no set takes the row.
func (q *request) partFor(b *bucketParts, shard int, of wire.Section) *part {
	chain := b.chains[shard]
	if n := len(chain); n > 0 && chain[n-1].takes(of) {
		return chain[n-1]
	}
	set := b.bucket.Writable(shard)
	if set == nil {
		return nil
	}
	p := q.newPart()
	p.set, p.number = set.ID, q.writer.numbers.of(q.m, set.ID)
	p.batch.Reset(q.id, set.Bounds.Version)
	p.batch.Checked, p.batch.Guard = true, q.guard
	b.chains[shard] = append(chain, p)
	return p
}

// takes reports whether a row of a section may be added. Metadata have batches of their own, so that a
// leader can check their limits without decoding each batch of samples.
func (p *part) takes(of wire.Section) bool {
	sameKind := (of == wire.SectionMetadata) == (len(p.batch.Metadata) > 0)
	return sameKind && p.batch.Rows() < maxPartRows && p.bytes < maxPartBytes
}

func (q *request) newPart() *part {
	n := len(q.freeParts)
	if n == 0 {
		return &part{lastSeries: -1}
	}
	p := q.freeParts[n-1]
	q.freeParts = q.freeParts[:n-1]
	for i := range p.rows {
		p.rows[i] = p.rows[i][:0]
	}
	p.defined, p.prints, p.found, p.bytes = p.defined[:0], p.prints[:0], p.found[:0], 0
	p.lastSeries, p.lastRow = -1, 0
	p.result, p.err = nil, nil
	return p
}

// bucketAt finds the bucket that takes a row of time t. If there is none, it refuses
// the row, fails the request, or parks the row until there is one, and returns nil.
func (q *request) bucketAt(r row, t int64) *bucketParts {
	for _, b := range q.buckets {
		if b.valid.Contains(t) {
			return b
		}
	}
	for _, u := range q.uncovered {
		if u.Contains(t) {
			return nil
		}
	}
	placement := q.placementAt(t)
	policy := q.m.Policy(placement.policy)
	if policy == nil {
		q.giveUp(placement.valid, quorate.Errorf(quorate.Unavailable, "policy %v is not in this node's map", placement.policy))
		return nil
	}
	oldest, err := q.checkTime(policy, t)
	if err != nil {
		reason := ledger.Retention
		if t > q.now {
			reason = ledger.Future
		}
		q.refuseTime(r, reason, err)
		return nil
	}
	bucket := q.m.Bucket(policy.ID, t)
	if bucket == nil || bucket.State != clusterstate.BucketOpen {
		// An expired series opens no bucket.
		if end := policy.SpanStart(t) + policy.Span.Milliseconds(); !q.isExpiring(policy, end) || q.checkSeries(r, policy, end) {
			q.parkTime(policy, bucket, t, r)
		}
		return nil
	}
	if !routable(bucket) {
		q.giveUp(bucket.Range, quorate.Errorf(quorate.Unavailable, "bucket %s spreads series by version %d of the shard hash; this node knows version %d alone",
			bucket.Range, bucket.HashVersion, wire.ShardHashVersion))
		return nil
	}
	return q.openParts(policy, bucket, quorate.TimeRange{
		Start: max(bucket.Range.Start, placement.valid.Start, oldest, policy.Horizon),
		End:   min(bucket.Range.End, placement.valid.End, q.now+policy.FutureBound.Milliseconds()+1),
	})
}

// routable reports whether this binary knows a bucket's shard hash. With another hash,
// this node would distribute series differently from the other nodes, and one series
// would be in two sets (PROTOCOL 12).
func routable(bucket *clusterstate.Bucket) bool { return bucket.HashVersion == wire.ShardHashVersion }

func (q *request) openParts(policy *clusterstate.Policy, bucket *clusterstate.Bucket, valid quorate.TimeRange) *bucketParts {
	b := new(bucketParts)
	if n := len(q.freeBuckets); n > 0 {
		b, q.freeBuckets = q.freeBuckets[n-1], q.freeBuckets[:n-1]
	}
	b.valid, b.bucket = valid, bucket
	if q.isExpiring(policy, bucket.Range.End) {
		b.expiring = policy
	}
	if cap(b.chains) < len(bucket.Sets) {
		b.chains = make([][]*part, len(bucket.Sets))
	}
	b.chains = b.chains[:len(bucket.Sets)]
	q.buckets = append(q.buckets, b)
	return b
}

// refusedByMetadata reports whether the metadata log refused a command. That says
// nothing about the row, because a time that no bucket may cover is refused before a
// command is sent. For example, a node's role changed while the bucket was placed on
// it.
func refusedByMetadata(err error) bool {
	var refused *clusterstate.Refusal
	return errors.As(err, &refused)
}

// giveUp gives up on the rows in a time range. The request fails without a retry,
// because the metadata client has already waited.
func (q *request) giveUp(of quorate.TimeRange, why error) {
	q.uncovered = append(q.uncovered, of)
	q.fail(why)
}

// refuseTime refuses a row because of its timestamp.
func (q *request) refuseTime(r row, reason ledger.Reason, why error) {
	q.refuseRow(r, reason, func() error { return why })
}

// refuseRow refuses a row. It calls why only for the first one of a reason.
func (q *request) refuseRow(r row, reason ledger.Reason, why func() error) {
	label := string(reason)
	if reason.Limit() != "" {
		label = "series_limit"
	}
	if r.section == wire.SectionExemplars {
		q.refuseExemplars(1, label, func() string { return fmt.Sprintf("exemplar of series %s: %v", q.describe(r.series), why()) })
		return
	}
	explain := func() error {
		if r.series < 0 {
			return fmt.Errorf("metadata of %q: %w", q.in.Metadata[r.at/2].Family, why())
		}
		if reason == ledger.NoMemory { // the cause comes first: such series have long labels, and errors are cut
			return fmt.Errorf("%w; rejected series %s", why(), q.describe(r.series))
		}
		return fmt.Errorf("series %s: %w", q.describe(r.series), why())
	}
	q.writer.metrics.refused.WithLabelValues(label).Inc()
	q.result.Refused++
	q.refused.add(r.series, 1, explain)
	if r.section != wire.SectionMetadata {
		q.in.Tally.Add(reason, 1, func() string { return explain().Error() })
	}
}

// placement is the part of a tenant's placement history that applies at a time.
type placement struct {
	policy quorate.PolicyID
	valid  quorate.TimeRange
}

func (q *request) placementAt(t int64) placement {
	history := q.tenant.Placements
	p := placement{policy: history[0].Policy, valid: quorate.Forever}
	for _, h := range history[1:] {
		if h.From > t {
			p.valid.End = h.From
			break
		}
		p.policy, p.valid.Start = h.Policy, h.From
	}
	return p
}
