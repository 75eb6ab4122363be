package router

import (
	"context"
	"errors"
	"math"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/prometheus/prometheus/util/annotations"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/query/queryctx"
	"github.com/quorate/quorate/metasvc"
)

// shardPlan says where to read the samples of one shard of one bucket.
type shardPlan struct {
	// base has the shard's samples. overlay has the late samples over it, and is nil if
	// there is none.
	base, overlay *metasvc.ReplicaSet
	// oldest is the time (ms) before which retention hides the samples.
	oldest int64
}

// pinnedShard has the pinned views of one shard.
type pinnedShard struct {
	base, overlay layer // overlay is nil where there is none
	oldest        int64
	bucket        quorate.BucketID
	times         quorate.TimeRange // of which there may be samples
	cold          bool              // its base may be read from an archive
}

// layers returns the layers of a shard, base first.
func (p *pinnedShard) layers() []layer {
	if p.overlay == nil {
		return []layer{p.base}
	}
	return []layer{p.base, p.overlay}
}

// pinned has the pinned views of one query, ordered by the start of their buckets.
type pinned struct {
	shards []pinnedShard
	// warnings are the warnings that every response of the query carries.
	warnings annotations.Annotations
	// partial reports that shards are left out.
	partial bool
	// files promises that all sealed sets are read from their files.
	files bool
	// remoteBytes is how many bytes the query may still receive from other nodes.
	remoteBytes atomic.Int64

	mu      sync.Mutex // guards streams
	streams []func()   // end the streams that views on other nodes live by
	once    sync.Once
}

// addStream registers a function that ends a stream. It is called when the views are
// released.
func (p *pinned) addStream(end func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.streams = append(p.streams, end)
}

// release releases the views. It may be called more than once, and on nil.
func (p *pinned) release() {
	if p == nil {
		return
	}
	p.once.Do(func() {
		for _, s := range p.shards {
			if s.base != nil {
				s.base.release()
			}
			if s.overlay != nil {
				s.overlay.release()
			}
		}
		p.mu.Lock()
		defer p.mu.Unlock()
		for _, end := range p.streams {
			end()
		}
	})
}

// reading says which tenant reads, and how current the result must be.
type reading struct {
	tenant      quorate.TenantID
	consistency quorate.Consistency

	// The rest is for a query that pins its shards in several parts.

	// narrow returns the shards to pin. Each attempt calls it. Nil pins all.
	narrow func(*metasvc.Map, []shardPlan) []shardPlan
	// files makes the first attempt insist on the files of sealed sets.
	files bool
	// remoteBytes is that of the first part, or nil.
	remoteBytes *atomic.Int64
}

// pin takes a view of every set that may have the tenant's samples in the range, all
// sets in parallel. If one cannot be read, it retries all of them under the newest map.
// Since the last attempt, the set may have been sealed, replaced by its overlay or
// dropped, or may have got another leader.
//
// A query that may leave out some sets waits less for them.
func (r *Router) pin(ctx context.Context, of reading, mint, maxt int64) (*pinned, error) {
	opening, cancel := r.opening(ctx)
	defer cancel()
	best := &pinning{partial: queryctx.MayBePartial(ctx)}
	err := retry(opening, func(opening context.Context) error {
		attempt := &pinning{router: r, life: ctx, of: of, partial: best.partial}
		err := attempt.pin(opening, mint, maxt)
		best, of.files = best.or(attempt), false
		return err
	})
	if err == nil || best.partial && ctx.Err() == nil && best.leaveOut() {
		best.count(queryctx.ReadingOf(ctx))
		return best.result, nil
	}
	best.result.release()
	return nil, err
}

// strongest joins errors. If any error is permanent, it leaves out the retriable ones,
// because no retry can succeed then.
func strongest(errs []error) error {
	var final []error
	for _, err := range errs {
		if err != nil && !isRetriable(err) {
			final = append(final, err)
		}
	}
	if len(final) > 0 {
		return errors.Join(final...)
	}
	return errors.Join(errs...)
}

// shardsFor lists the shards that may have a tenant's samples in [mint, maxt], ordered
// by the start of their bucket. It uses every policy in the part of the tenant's
// placement history that the range touches (PROTOCOL 11). Buckets that are being
// dropped are past retention.
//
// A bucket that was cut may have samples past its end (PROTOCOL 13).
//
// A bucket that is planned in this node's map may be open in another node's map, and
// that node may have written to it (PROTOCOL 8). So the bucket's sets are read if they
// exist. forming means that some do not exist yet in this map: see survey. On a single
// node planned buckets are empty, because writes are routed by this same map.
func (r *Router) shardsFor(record *metasvc.Tenant, m *metasvc.Map, mint, maxt int64) (shards []shardPlan, forming bool) {
	history := record.PlacementsOverlapping(mint, maxt)
	for i, h := range history {
		from, to := max(mint, h.From), maxt
		if i+1 < len(history) {
			to = min(to, history[i+1].From-1)
		}
		oldest := r.oldest(record, m.Policy(h.Policy))
		buckets := m.BucketsToRead(h.Policy, from, to)
		if len(buckets) > 0 {
			shards = slices.Grow(shards, len(buckets)*len(buckets[0].Sets))
		}
		for _, b := range buckets {
			if b.State != metasvc.BucketOpen && (r.peers == nil || b.State != metasvc.BucketPlanned) {
				continue
			}
			for shard := range b.Sets {
				s := shardPlan{oldest: oldest}
				s.base, s.overlay = b.Readable(shard)
				if b.Range.End <= from && s.base.ReadRange().End <= from {
					continue // its bucket was cut, and other shards of it had samples since
				}
				if s.base.State == metasvc.ReplicaSetForming {
					forming = true
					continue
				}
				shards = append(shards, s)
			}
		}
	}
	return shards, forming
}

// survey says where a reading's samples are, according to one map.
type survey struct {
	m      *metasvc.Map
	shards []shardPlan
	// current means that the map has everything that was committed when the reading
	// began. The map was taken while the map lease was valid, or after a confirmation.
	current bool
	// forming means that sets which are forming in the map count as empty, although
	// they may have been written to by now.
	forming bool
}

// survey calls shardsFor with the newest map that is available. A set that is still
// forming in the current metadata cannot have been written to, and counts as empty.
// Without the metadata leader, nobody knows the current metadata. Once the map lease
// has expired, the node uses the map that it has, and responses carry a warning
// (PROTOCOL 9). A strong read fails in that case. A stale read does not ask the leader
// at all.
//
// The lease is checked before the map is taken. A lease that becomes valid later says
// nothing about a map that was taken before.
func (r *Router) survey(ctx context.Context, of reading, mint, maxt int64) (s survey, err error) {
	asked, confirmed := false, false
	confirm := func() error {
		asked = true
		err := r.confirmMap(ctx)
		confirmed = err == nil
		return err
	}
	for {
		s.current = confirmed || !asked && r.meta.MapCurrent()
		if of.consistency == quorate.ConsistencyStrong && !s.current {
			if err := confirm(); err != nil {
				return survey{}, retriable(quorate.Errorf(quorate.Unavailable, "a strong read needs a current map of the cluster: %w", err))
			}
			s.current = true
		}
		record, m, err := r.meta.TenantMap(ctx, of.tenant)
		if err != nil {
			return survey{}, err
		}
		s.m = m
		s.shards, s.forming = r.shardsFor(&record, m, mint, maxt)
		if !s.forming || asked {
			s.forming = s.forming && !confirmed
			return s, nil
		}
		if of.consistency == quorate.ConsistencyStale {
			return s, nil
		}
		if err := confirm(); err != nil && (s.current || of.consistency == quorate.ConsistencyStrong) {
			return survey{}, retriable(err)
		}
	}
}

// confirmMap updates the map with everything committed before the call, if the metadata
// leader answers soon.
func (r *Router) confirmMap(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, refreshTimeout)
	defer cancel()
	return r.meta.ConfirmMap(ctx)
}

// oldest returns the time (ms) before which a tenant's samples are hidden. The shorter
// retention counts: the tenant's own or the policy's.
func (r *Router) oldest(record *metasvc.Tenant, policy *metasvc.Policy) int64 {
	if policy == nil {
		return math.MinInt64 // not in the map, and neither are its buckets
	}
	return r.now().UnixMilli() - policy.RetentionOf(record).Milliseconds()
}
