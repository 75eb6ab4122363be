package writer

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/model/ledger"
	"github.com/quorate/quorate/internal/model/wire"
	"github.com/quorate/quorate/internal/write/routecache"
	"github.com/quorate/quorate/metasvc/clusterstate"
)

// The size at which a part is closed and the next one of its set begins. So a large
// request becomes log entries of bounded size.
const (
	maxPartRows = 16 << 10
	// maxPartBytes bounds the data in a part besides floats: labels of new series,
	// histograms, labels of exemplars, and metadata. It keeps commands far below
	// raftset's limit of 16 MiB.
	maxPartBytes = 512 << 10
)

// usualLabelBytes is more than the labels of nearly any series take.
const usualLabelBytes = 4 << 10

// request is one call of Append. One goroutine uses it, except that several send its
// parts. Later calls reuse its memory.
type request struct {
	writer *Writer
	id     quorate.TenantID
	cache  *routecache.Cache // of the tenant
	in     *wire.WriteRequest
	now    int64 // ms
	// wrongRefs means that a set has rejected refs. A replica that has named them would do so again.
	wrongRefs bool
	// resent means that rows with an unknown outcome were sent again.
	resent bool
	// confined means that the sender's token has selectors, so errors must say nothing of other series.
	confined bool
	// lookupsEnd is the deadline of lookups in sealed sets. It is zero before the first one.
	lookupsEnd time.Time
	// comparing is how long the comparisons of doubtful samples have taken.
	comparing time.Duration

	turn   turn // under way
	rounds int  // that it has begun
	// For the current round: one version of the metadata (PROTOCOL 7).
	tenant    clusterstate.Tenant
	m         *clusterstate.Map
	retention seriesRetention

	// For each series of the request: its route, its canonical labels if they were
	// parsed, whether it was refused as a whole, and whether its route is still to be cached.
	routes     []routecache.Route
	canonical  [][]byte
	skip       []bool
	learned    []bool
	anyLearned bool
	missing    []int32
	arena      []byte
	// anyWithheld means that the turn has parsed labels of withheld series.
	anyWithheld bool

	buckets   []*bucketParts
	current   *bucketParts
	parked    []*parkedRows
	uncovered []quorate.TimeRange // time for which no bucket could be had

	guard  wire.Guard // of the batches of the current round
	doubts []doubt    // of the turn, until they are settled
	// rivalled is the last series that was rejected for another writer's sample.
	rivalled struct {
		series int32
		by     stamp
	}

	pending pending // what the next round is for
	full    error   // why there is no room for more old rows, once that is known
	failure error   // the request's outcome is not known, for good
	refused refusals
	result  wire.WriteResult
	dropped map[uint32]struct{} // positions of the metadata that are over a limit, or nil

	freeParts   []*part
	freeBuckets []*bucketParts
}

// row names one row of the request: its section, its series (-1 for metadata)
// and its position in the request's columns of that section.
type row struct {
	section wire.Section
	series  int32
	at      uint32
}

// bucketParts has the rows of a request that belong to one bucket, by shard.
type bucketParts struct {
	valid  quorate.TimeRange // the time that may be placed here without a further look
	bucket *clusterstate.Bucket
	chains [][]*part
	// expiring is the bucket's policy if retention filters hide some of its series, and otherwise nil.
	expiring *clusterstate.Policy
}

// part is one batch for one set.
type part struct {
	set     quorate.ReplicaSetID
	number  routecache.SetNumber // of the set, when the part was begun
	batch   wire.Batch
	rows    [4][]row           // by section, in batch order
	defined []int32            // the series of each definition
	prints  []wire.Fingerprint // of each definition
	found   []foundRef         // the definitions that were replaced
	// The last series that was placed, and its name in this batch. Rows come series by
	// series, so the next row often needs it again.
	lastSeries int32
	lastRow    wire.RowSeries
	lastCheck  wire.RefCheck // what each row of it adds to the batch's check value
	bytes      int           // see maxPartBytes

	encoded []byte
	sent    bool // false if an earlier part of its set has failed
	result  *wire.BatchResult
	err     error

	// Scratch space for the refs and the encoding of prints.
	refs        []wire.SeriesRef
	printBytes  []byte
	printSlices [][]byte
}

// foundRef is the ref of a series of the request.
type foundRef struct {
	series int32
	ref    wire.SeriesRef
}

func (q *request) begin(w *Writer, tenant quorate.TenantID, in *wire.WriteRequest) {
	q.writer, q.id, q.in = w, tenant, in
	q.cache, q.rounds = w.caches.Of(tenant), 0
	q.now = w.now().UnixMilli()
	q.wrongRefs, q.resent = false, false
	q.lookupsEnd, q.comparing = time.Time{}, 0
	n := len(in.Series)
	if cap(q.routes) < n {
		q.routes = make([]routecache.Route, n)
		q.canonical = make([][]byte, n)
		q.skip, q.learned = make([]bool, n), make([]bool, n)
	}
	q.routes, q.canonical, q.skip = q.routes[:n], q.canonical[:n], q.skip[:n]
	clear(q.canonical)
	clear(q.skip)
	clear(q.learned[:n])
	q.turn, q.arena = turn{}, q.arena[:0]
	q.uncovered = q.uncovered[:0]
	q.pending, q.full, q.failure = pending{}, nil, nil
	q.refused, q.result = refusals{tell: in.Refused}, wire.WriteResult{}
	q.dropped, q.rivalled.series = nil, -1
}

// release drops references, so that a pooled request does not keep memory alive.
func (q *request) release() {
	q.recycle()
	for _, p := range q.freeParts {
		p.dropLabels()
	}
	q.writer, q.cache, q.in, q.m, q.doubts = nil, nil, nil, nil, nil
	q.pending, q.full, q.failure, q.refused = pending{}, nil, nil, refusals{}
	clear(q.canonical)
}

// dropLabels forgets the labels that the part has defined. They may lie in arenas that the request has outgrown,
// and in the pool, the part would keep all of those alive.
func (p *part) dropLabels() {
	all := p.batch.Definitions[:cap(p.batch.Definitions)]
	for i := 0; i < len(all) && all[i] != nil; i++ {
		all[i] = nil
	}
}

// recycle returns all parts to the free list.
func (q *request) recycle() {
	for _, b := range q.buckets {
		for i, chain := range b.chains {
			q.freeParts = append(q.freeParts, chain...)
			b.chains[i] = chain[:0]
		}
		b.bucket, b.expiring = nil, nil
		q.freeBuckets = append(q.freeBuckets, b)
	}
	q.buckets, q.current, q.retention = q.buckets[:0], nil, seriesRetention{}
	clear(q.parked)
	q.parked = q.parked[:0]
}

// labels returns a series' canonical labels and parses them only once. If they break a
// rule, it refuses the series, and ok is false.
func (q *request) labels(series int32) (canonical []byte, ok bool) {
	if q.skip[series] {
		return nil, false
	}
	if q.canonical[series] != nil {
		return q.canonical[series], true
	}
	start := len(q.arena)
	if cap(q.arena)-start < usualLabelBytes {
		// append grows by a quarter, so the outgrown arenas would take four times the labels.
		q.arena = slices.Grow(q.arena, max(min(start, turnBytes-start), 0)+usualLabelBytes)
	}
	grown, err := q.in.Labels.CanonicalLabels(q.arena, int(series))
	if err != nil {
		q.skip[series] = true
		switch {
		case errors.Is(err, wire.ErrWithheld):
			q.anyWithheld = true
		case quorate.KindOf(err) == quorate.Unavailable:
			q.fail(err)
		default:
			q.refuseSeries(series, err)
		}
		return nil, false
	}
	// If the arena is reallocated, earlier labels stay in the old memory.
	q.arena = grown
	q.canonical[series] = grown[start:len(grown):len(grown)]
	return q.canonical[series], true
}

// describe names a series for an error.
func (q *request) describe(series int32) string {
	if labels, ok := q.labels(series); ok {
		return describe(labels)
	}
	return fmt.Sprintf("number %d of the request", series)
}

func (q *request) timestamp(r row) int64 {
	switch r.section {
	case wire.SectionFloats:
		return q.in.Timestamps[r.at]
	case wire.SectionHistograms:
		return q.in.Histograms[r.at].Timestamp
	case wire.SectionExemplars:
		return q.in.Exemplars[r.at].Timestamp
	case wire.SectionMetadata: // what is known now
	}
	return q.now
}

// fail records that the outcome of some rows is unknown. Of several failures, it keeps
// the strongest (see strength), and the first of equal ones. A failure is never about
// the rows, because those are checked and refused one by one. It is a problem between
// nodes, and the client should retry the request.
func (q *request) fail(why error) {
	switch quorate.KindOf(why) {
	case quorate.Invalid, quorate.NotFound, quorate.Unsupported, quorate.Unauthenticated, quorate.Forbidden:
		why = quorate.Errorf(quorate.Unavailable, "%w", why)
	case quorate.Internal, quorate.TooLarge, quorate.Limited, quorate.Unavailable:
	}
	if q.failure == nil || strength(why) > strength(q.failure) {
		q.failure = why
	}
}

// strength orders the failures of a request. Failures after which a client retries are
// the strongest.
func strength(err error) int {
	switch quorate.KindOf(err) {
	case quorate.Unavailable:
		return 3
	case quorate.Internal:
		return 2
	case quorate.Limited:
		return 1
	case quorate.Invalid, quorate.TooLarge, quorate.Unsupported, quorate.NotFound, quorate.Unauthenticated, quorate.Forbidden:
	}
	return 0
}

// refuseSeries refuses all rows of a series.
func (q *request) refuseSeries(series int32, err error) {
	s, before := q.in.Series[series], wire.RequestSeries{}
	if series > 0 {
		before = q.in.Series[series-1]
	}
	samples := int(s.FloatEnd - before.FloatEnd + s.HistogramEnd - before.HistogramEnd)
	rows := samples + int(s.ExemplarEnd-before.ExemplarEnd)
	q.in.Tally.Add(ledger.Labels, samples, err.Error)
	q.refused.add(series, rows, func() error { return err })
	q.result.Refused += rows
	q.writer.metrics.refused.WithLabelValues("labels").Add(float64(rows))
}

// refuseExemplars leaves out exemplars. That is not an error, because no sample is
// lost.
func (q *request) refuseExemplars(n int, reason string, describe func() string) {
	if q.result.FirstExemplar == "" {
		q.result.FirstExemplar = describe()
	}
	q.result.RefusedExemplars += n
	q.writer.metrics.refusedExemplars.WithLabelValues(reason).Add(float64(n))
}

// refusals counts rejected rows and keeps the first reason.
type refusals struct {
	rows   int
	first  error
	series int32     // the one that first names; -1 if it names none
	tell   func(int) // wire.WriteRequest.Refused
}

func (r *refusals) add(series int32, rows int, why func() error) {
	if r.first == nil {
		r.first, r.series = why(), series
	}
	if r.tell != nil && series >= 0 {
		r.tell(int(series))
	}
	r.rows += rows
}

func (r *refusals) err() error {
	switch {
	case r.first == nil:
		return nil
	case r.rows <= 1:
		return quorate.Errorf(quorate.Invalid, "%w", r.first)
	}
	return quorate.Errorf(quorate.Invalid, "%w (the first of %d rows rejected)", r.first, r.rows)
}
