package promql

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"runtime"
	"runtime/debug"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/prometheus/storage"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/base/waiting"
	memoryplan "github.com/quorate/quorate/internal/memory"
	"github.com/quorate/quorate/internal/query/queryctx"
	"github.com/quorate/quorate/internal/tenant/fairqueue"
	"github.com/quorate/quorate/internal/tenant/limits"
)

// memory is the estimated memory that all queries together may use. A query reserves
// parts of it as it proceeds. If there is not enough, the query releases everything
// that it holds, including the views of the sets, waits for the memory it needs, and
// starts again. It also waits if as many reserving queries run as there are processors:
// more at the same time would not be faster, and would take the processors from writes.
// Of those that wait, the tenant is next whose reserving queries ran for the shortest time.
type memory struct {
	waiting prometheus.Gauge
	atOnce  int
	process int64        // the memory of the process
	beside  func() int64 // is subtracted from process, or nil

	mu      sync.Mutex
	bytes   int64
	spare   func() int64 // is added to bytes, or nil
	taken   int64
	sorting int64    // is reserved apart from taken; see reorderRoom
	running int      // number of evaluating queries with a reservation
	queued  []*place // in order of arrival
	tenants *fairqueue.Ledger
}

// place is a query's place in the queue.
type place struct {
	of    *fairqueue.Account
	need  int64
	since time.Time
	ready chan struct{} // closed when the query has the memory
}

// patience is how long queries that find room may overtake one that waits for more.
const patience = 5 * time.Second

func newMemory(c EngineConfig, waiting prometheus.Gauge) *memory {
	return &memory{
		bytes:   int64(c.MaxMemoryBytes),
		spare:   c.SpareBytes,
		waiting: waiting,
		tenants: fairqueue.NewLedger(),
		atOnce:  cmp.Or(c.Processors, runtime.GOMAXPROCS(0)),
		beside:  c.BesideBytes,
		process: cmp.Or(c.ProcessMemoryBytes, debug.SetMemoryLimit(-1)), // a negative value only reads the limit
	}
}

// resize changes the total.
func (m *memory) resize(c EngineConfig) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.bytes, m.spare = int64(c.MaxMemoryBytes), c.SpareBytes
	m.admit()
}

// mostForOne returns the maximum for a single query: what the process has left, but at least the
// plan's minimum.
func (m *memory) mostForOne() int64 {
	if m.beside == nil {
		return m.process
	}
	return max(m.process-m.beside(), memoryplan.SharesOf(m.process).MinQuery)
}

// fits reports whether more memory is free.
func (m *memory) fits(more int64) bool {
	most := m.bytes
	if m.spare != nil {
		most += m.spare()
	}
	return m.taken+more <= min(most, m.mostForOne())
}

// MemoryBytes returns the memory that queries have reserved.
func (a *API) MemoryBytes() int64 { return a.memory.reserved() + a.texts.reserved() }

func (m *memory) reserved() int64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.taken + m.sorting
}

// tryTake reserves more memory for a query that holds some, unless another has waited
// for long. It succeeds if the memory is free, or if no other query holds any.
func (m *memory) tryTake(t fairqueue.Tenant, more, held int64) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	late := len(m.queued) > 0 && time.Since(m.queued[0].since) > patience
	if late || m.taken > held && !m.fits(more) || held == 0 && m.running >= m.atOnce {
		return false
	}
	if held == 0 {
		now := time.Now()
		m.begin(m.tenants.Of(t.Name, t.Weight, now), now)
	}
	m.taken += more
	return true
}

// queue returns the number of queries that wait for memory.
func (m *memory) queue() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return len(m.queued)
}

func (m *memory) begin(of *fairqueue.Account, now time.Time) {
	m.running++
	m.tenants.Begin(of, now)
}

func (m *memory) end(of *fairqueue.Account, now time.Time) {
	m.running--
	m.tenants.End(of, now)
}

// take waits for memory.
func (m *memory) take(ctx context.Context, t fairqueue.Tenant, need int64) error {
	m.waiting.Inc()
	defer m.waiting.Dec()
	p := &place{need: need, since: time.Now(), ready: make(chan struct{})}
	defer hasWaited(ctx, p.since)
	m.mu.Lock()
	p.of = m.tenants.Of(t.Name, t.Weight, p.since)
	p.of.Wait(1)
	m.queued = append(m.queued, p)
	m.admit()
	m.mu.Unlock()
	if waiting.On(ctx, p.ready) == nil {
		return nil
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if i := slices.Index(m.queued, p); i >= 0 {
		m.queued = slices.Delete(m.queued, i, i+1)
		p.of.Wait(-1)
	} else { // admitted at the same moment
		m.taken -= need
		m.end(p.of, time.Now())
	}
	m.admit()
	return endedIn(ctx, "the queue for memory")
}

// admit gives memory to waiting queries, as long as there is enough for the next one.
func (m *memory) admit() {
	for len(m.queued) > 0 {
		now := time.Now()
		next := m.next(now)
		p := m.queued[next]
		if m.running >= m.atOnce || m.taken > 0 && !m.fits(p.need) { // a query that needs more than the total runs alone
			return
		}
		p.of.Wait(-1)
		m.begin(p.of, now)
		m.taken += p.need
		m.queued = slices.Delete(m.queued, next, next+1)
		close(p.ready)
	}
}

// next returns the position of the waiting query that is next.
func (m *memory) next(now time.Time) (next int) {
	least := math.Inf(1)
	for i, p := range m.queued {
		if had := p.of.Had(now); had < least {
			next, least = i, had
		}
	}
	return next
}

// give releases memory. evaluated reports that the evaluation of a tenant's query has ended.
func (m *memory) give(t fairqueue.Tenant, bytes int64, evaluated bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.taken -= bytes
	if evaluated {
		now := time.Now()
		m.end(m.tenants.Of(t.Name, t.Weight, now), now)
	}
	m.admit()
}

// The memory of a series until its values are sent to the client: its labels, its
// iterator, its place in the result and in the encoded response.
const (
	seriesBytes = 2048
	stepBytes   = 48
)

// unreserved is the memory that each query may use without a reservation, so that the
// queries of dashboards never wait for a large one.
const unreserved = 8 << 20

// errCrowded ends an attempt at a query for which there is not enough memory now.
var errCrowded = quorate.Errorf(quorate.Unavailable, "other queries take the memory for queries (query.max_memory_bytes)")

// share is the part of the memory that one query uses.
type share struct {
	of     *memory
	tenant string
	limits *limits.Limits

	mu      sync.Mutex
	taken   int64 // used by this attempt
	held    int64 // reserved
	crowded bool
	running bool  // counts in memory.running
	need    int64 // the amount for which it waited last
	series  int   // read or returned by this attempt
	refused error // a limit of the tenant that the query exceeds
}

// turn returns the tenant as the ledger knows it.
func (s *share) turn() fairqueue.Tenant {
	return fairqueue.Tenant{Name: s.tenant, Weight: s.limits.Weight}
}

// take reserves memory for a number of series, or returns errCrowded.
func (s *share) take(series, steps int) error {
	return s.takeBytes(series * (seriesBytes + steps*stepBytes))
}

// takeBytes reserves memory, or returns errCrowded. Negative bytes are free for the attempt again.
func (s *share) takeBytes(bytes int) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if bytes > 0 || !s.crowded { // the next attempt waits for all that this one needed
		s.taken += int64(bytes)
	}
	if most := s.limits.MaxQueryMemory; most > 0 && s.taken > int64(most) {
		s.refused = overLimit(s.tenant, "max_estimated_memory_consumption_per_query", most, fmt.Sprintf("at least %d", s.taken))
		return s.refused
	}
	if s.crowded {
		return errCrowded
	}
	missing := s.taken - unreserved - s.held
	if missing <= 0 {
		return nil
	}
	missing = max(missing, unreserved)
	if s.taken > s.of.mostForOne() || !s.of.tryTake(s.turn(), missing, s.held) {
		s.crowded = true
		return errCrowded
	}
	s.running = s.running || s.held == 0
	s.held += missing
	return nil
}

// read counts series against the tenant's limit.
func (s *share) read(series int) error {
	most := s.limits.MaxQuerySeries
	if most == 0 {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.series += series; s.series > most {
		s.refused = overLimit(s.tenant, "max_fetched_series_per_query", most, fmt.Sprintf("at least %d", s.series))
	}
	return s.refused
}

// returns counts the series of a plan's result against the limit, apart from those of its fallbacks.
func (s *share) returns(series int) error {
	s.mu.Lock()
	s.series = 0
	s.mu.Unlock()
	return s.read(series)
}

// overLimit returns an error if the query exceeds a limit of its tenant.
func (s *share) overLimit() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.refused
}

// isCrowded reports whether the attempt ran out of memory.
func (s *share) isCrowded() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.crowded
}

// wait releases the memory of the attempt and waits for the memory that it is known to
// need. It doubles that amount each time, because an attempt may not have reached all
// of its series. It refuses a query that needs more memory than the process may use.
func (s *share) wait(ctx context.Context) error {
	s.release()
	most := s.of.mostForOne()
	s.mu.Lock()
	needed := s.taken
	s.need = min(max(needed, 2*s.need), most)
	need := s.need
	s.mu.Unlock()
	if needed > most {
		return quorate.Errorf(quorate.TooLarge, "the query needs at least %d MiB of memory, but the server may use only %d MiB for it, beside its series and caches: select fewer series or a longer step, or raise memory_bytes",
			needed>>20, most>>20)
	}
	if err := s.of.take(ctx, s.turn(), need); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.held, s.taken, s.series, s.crowded, s.running = need, 0, 0, false, true
	return nil
}

// again begins another attempt with the memory that is reserved.
func (s *share) again() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.taken, s.series = 0, 0
}

func (s *share) release() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.of.give(s.turn(), s.held, s.running)
	s.held, s.running = 0, false
}

// evaluated records that the result is complete. The memory in use stays reserved until
// the client has the result; the rest is released.
func (s *share) evaluated() {
	s.mu.Lock()
	defer s.mu.Unlock()
	surplus := s.held - min(s.held, max(s.taken-unreserved, 0))
	s.of.give(s.turn(), surplus, s.running)
	s.held, s.running = s.held-surplus, false
}

// mostLostViews is how many times a query begins again because a node has gone that held
// samples for it. Nodes that go one after another cost a query no more than this.
const mostLostViews = 3

// repeat makes attempts at a query, until there is enough memory, and when a node that was
// read from has gone or is damaged: another has the same samples. A failed attempt must have
// closed what it had opened.
func (s *share) repeat(ctx context.Context, attempt func(context.Context) error) error {
	for lost := 0; ; {
		err := queryctx.Attempt(ctx, attempt)
		if refused := s.overLimit(); refused != nil {
			return refused
		}
		crowded := s.isCrowded()
		again := !crowded && lost < mostLostViews && queryctx.IsLostView(err) && ctx.Err() == nil
		switch {
		case err == nil || !crowded && !again:
			s.evaluated()
			return err
		case again:
			lost++
			s.again()
			forgetFailure(ctx)
		default:
			if err := s.wait(ctx); err != nil {
				return err
			}
		}
	}
}

// countedSet reserves memory for the series that the engine reads.
type countedSet struct {
	storage.SeriesSet
	share     *share
	steps     int
	paid, has int
	err       error
}

// countedSeries is the number of series for which memory is reserved at a time, for sets
// with many series.
const countedSeries = 256

// Next moves to the next series. If there is no memory for it, Next counts the
// remaining ones, so that the next attempt waits for enough.
func (s *countedSet) Next() bool {
	if s.err != nil || !s.SeriesSet.Next() {
		return false
	}
	if s.err = s.share.read(1); s.err != nil {
		return false
	}
	if s.has++; s.has <= s.paid {
		return true
	}
	more := min(s.has, countedSeries)
	s.paid += more
	if s.err = s.share.take(more, s.steps); s.err == nil {
		return true
	}
	for s.SeriesSet.Next() {
		s.has++
	}
	_ = s.share.take(max(s.has-s.paid, 0), s.steps) // it fails, which records the need
	return false
}

// At returns the current series.
func (s *countedSet) At() storage.Series { return normalSeries{s.SeriesSet.At()} }

// Err returns the error that ended the series early.
func (s *countedSet) Err() error {
	if s.err != nil {
		return s.err
	}
	return s.SeriesSet.Err()
}
