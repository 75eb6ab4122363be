package writer

import (
	"context"
	"math"
	"math/bits"
	"time"

	"github.com/prometheus/prometheus/model/value"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/wire"
	"github.com/quorate/quorate/metasvc"
)

// In the last part of a bucket, the writer registers the current series in the next
// bucket, each at a time that its hash determines. Otherwise, the first scrapes of a
// bucket would have to parse, send and log the labels of all series within one scrape
// interval.
const (
	// rolloverPart and rolloverMost say how long before a bucket's end the registration
	// begins: a quarter of the bucket's span, but at most half an hour.
	rolloverPart = 4
	rolloverMost = 30 * time.Minute
	// rolloverRest is the last part of that time, an eighth, in which no series is due.
	// So a series that is written only every few minutes is still seen after its own
	// time.
	rolloverRest = 8
)

// rollover is what one turn of a write request knows about the change from the current
// bucket to the next.
type rollover struct {
	m       *metasvc.Map
	numbers *setNumbers
	current *metasvc.Bucket // of the clock's time; nil where there is none
	next    *metasvc.Bucket // nil unless series are to be made known to it now
	due     uint64          // the largest shard hash of those whose instant has come
	// The numbers of next's sets are first to first+sets-1. If they are not
	// consecutive, sets is 0.
	first, sets setNumber
}

// rolloverOf computes the state at a time (ms). It is called once per turn.
func rolloverOf(tenant *metasvc.Tenant, m *metasvc.Map, numbers *setNumbers, now int64) rollover {
	r := rollover{m: m, numbers: numbers, current: m.Bucket(tenant.PolicyAt(now), now)}
	if r.current == nil {
		return r
	}
	span := r.current.Range
	lasts := min((span.End-span.Start)/rolloverPart, rolloverMost.Milliseconds())
	elapsed := now - (span.End - lasts)
	if elapsed < 0 {
		return r
	}
	next := m.Bucket(tenant.PolicyAt(span.End), span.End)
	if next == nil || next.State != metasvc.BucketOpen || !routable(next) {
		return r
	}
	r.next, r.due = next, math.MaxUint64
	r.first, r.sets = numbers.of(m, next.Sets[0].ID), setNumber(len(next.Sets))
	for i, set := range next.Sets {
		if numbers.of(m, set.ID) != r.first+setNumber(i) {
			r.sets = 0
		}
	}
	if spread := lasts - lasts/rolloverRest; elapsed < spread {
		r.due, _ = bits.Div64(uint64(elapsed), 0, uint64(spread))
	}
	return r
}

// knows reports whether a route has a ref in any set of the next bucket. It does not
// compute which set that would be, because the division takes longer than everything
// else.
func (r *rollover) knows(route *cachedRoute) bool {
	return route.refs[0].set-r.first < r.sets || route.refs[1].set-r.first < r.sets
}

// keep returns the sets whose refs the route cache keeps for a series with this shard
// hash.
func (r *rollover) keep(hash uint64) (keep keepSets) {
	for i, b := range [...]*metasvc.Bucket{r.current, r.next} {
		if b == nil {
			continue
		}
		shard := int(hash % uint64(len(b.Sets)))
		if set := b.Writable(shard); set != nil {
			keep[i] = r.numbers.of(r.m, set.ID)
		}
	}
	return keep
}

// warmUp passes the turn's due series that the next bucket does not know yet to the
// warm-up. It costs 45 ns per request outside of a bucket's last part. Within it, a
// series costs 3 to 6 ns until it is due (BenchmarkWarmUp).
func (q *request) warmUp(ctx context.Context) {
	r := &q.rollover
	if r.next == nil {
		return
	}
	shards := uint64(len(r.next.Sets))
	for i := q.turn.first; i < q.turn.resolved; i++ {
		route := &q.routes[i]
		if route.hash > r.due || r.knows(route) {
			continue
		}
		if q.crowded && *route == (cachedRoute{hash: route.hash}) {
			continue // it may have been refused; if not, its next sample registers it
		}
		set := r.next.Sets[route.hash%shards]
		number := r.numbers.of(r.m, set.ID)
		if _, known := route.refIn(number); known || !q.goesOn(int32(i)) {
			continue
		}
		labels, ok := q.labels(int32(i))
		if !ok {
			continue
		}
		room := q.writer.warmup.offer(ctx, warmSeries{
			tenant: q.id, set: set, number: number, cache: q.cache,
			key: q.in.Series[i].Key, hash: route.hash, keep: r.keep(route.hash), labels: labels,
		})
		if !room {
			return // nor is it worth parsing the labels of the rest
		}
	}
}

// goesOn reports whether a series is likely to be written again. Its last sample must
// be near the end of the current bucket, and must not be a stale marker. Older series of a
// backlog may have ended, and would count against their tenant's limit in the next bucket.
func (q *request) goesOn(series int32) bool {
	s, before := q.in.Series[series], wire.RequestSeries{}
	if series > 0 {
		before = q.in.Series[series-1]
	}
	span := q.rollover.current.Range
	start := max(span.Start, span.End-rolloverMost.Milliseconds())
	if s.HistogramEnd > before.HistogramEnd {
		return q.in.Histograms[s.HistogramEnd-1].Timestamp >= start
	}
	if s.FloatEnd == before.FloatEnd {
		return false
	}
	return q.in.Timestamps[s.FloatEnd-1] >= start && !value.IsStaleNaN(q.in.Values[s.FloatEnd-1])
}

// warmSeries is one series to register in a set.
type warmSeries struct {
	tenant quorate.TenantID
	set    *metasvc.ReplicaSet
	number setNumber
	cache  *routeCache
	key    wire.SeriesKey
	hash   uint64
	keep   keepSets
	labels []byte // canonical; copied by who keeps it
}
