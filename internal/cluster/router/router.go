package router

import (
	"cmp"
	"context"
	"log/slog"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/query/resultcache"
	"github.com/quorate/quorate/internal/query/workers"
)

// Config configures a Router.
type Config struct {
	Meta     Meta
	Replicas *Replicas
	// Self is this node. Peers sends requests to the others: the router uses it for
	// sets whose leader is on another node, or that have no replica here. Nil Peers
	// means a single node.
	Self  quorate.NodeID
	Peers Peers
	// Links knows which other nodes can be reached; nil means all.
	Links Links
	// Now is the clock for the check of future timestamps; nil means time.Now.
	Now func() time.Time
	// WriteTimeout bounds one write with all its retries. Zero means 25 s, which is a
	// little less than the 30 s after which Prometheus gives up.
	WriteTimeout time.Duration
	// QueryTimeout bounds how long a query waits until the sets it needs have a leader.
	// Zero means 10 s.
	QueryTimeout time.Duration
	// MaxRemoteBytes bounds the encoded samples and labels that one query receives from
	// other nodes and holds until it ends. A query that needs more fails with kind
	// TooLarge. Zero means 512 MiB.
	MaxRemoteBytes int64
	// Workers are the processors that queries use; nil means all.
	Workers *workers.Pool
	// ResultCacheBytes bounds the memory of the cache for query results. Zero disables
	// the cache.
	ResultCacheBytes int64
	// Compact makes an open set of this node rewrite its samples without the deleted
	// ones, and returns when that is done. If the set is not open any more, it returns
	// at once. CleanTombstones uses it for sets that have a log. If it is nil, deleted
	// samples take space until a flush removes them.
	Compact func(ctx context.Context, set quorate.ReplicaSetID) error
	// RouteCacheBytes bounds the route caches of all tenants together. Zero means no bound.
	RouteCacheBytes int64
	// ListBytes bounds the memory with which a list over several buckets or selectors remembers its
	// series. A longer one is sorted instead. Zero means no bound.
	ListBytes int64
	Logger    *slog.Logger
	// Registerer registers the router's metrics; nil means that they are not exported.
	Registerer prometheus.Registerer
}

// Router is the only way to the samples: every write and every query goes through it.
// It is safe for concurrent use.
type Router struct {
	meta         Meta
	replicas     *Replicas
	self         quorate.NodeID
	peers        Peers // nil for a node alone
	links        Links
	peerNotes    acquaintances
	served       *servedViews
	remoteBytes  atomic.Int64 // Config.MaxRemoteBytes
	servedBytes  atomic.Int64 // of the results that are being computed for other nodes
	now          func() time.Time
	writeTimeout time.Duration
	queryTimeout time.Duration
	compact      func(ctx context.Context, set quorate.ReplicaSetID) error
	logger       *slog.Logger
	metrics      *Metrics
	warmup       *warmup
	seals        sealWaits
	lookups      lookupBudget
	numbers      setNumbers
	workers      *workers.Pool
	results      *resultcache.Cache
	lists        largeLists

	mu     sync.RWMutex
	caches map[quorate.TenantID]*routeCache

	routeMemory routeMemory // of caches

	requests sync.Pool // of *request
}

// SetMaxRemoteBytes changes Config.MaxRemoteBytes for queries that begin later.
func (r *Router) SetMaxRemoteBytes(limit int64) { r.remoteBytes.Store(limit) }

// SetResultCacheBytes changes Config.ResultCacheBytes.
func (r *Router) SetResultCacheBytes(limit int64) { r.results.Resize(limit) }

// routeCacheSeries bounds the series in a tenant's route cache. Each takes 40
// bytes.
const routeCacheSeries = 4 << 20

// New returns a Router. The caller closes it.
func New(c Config) *Router {
	r := &Router{
		meta: c.Meta, replicas: c.Replicas, now: c.Now,
		self: c.Self, peers: c.Peers, links: cmp.Or[Links](c.Links, soundLinks{}),
		writeTimeout: cmp.Or(c.WriteTimeout, 25*time.Second),
		queryTimeout: cmp.Or(c.QueryTimeout, 10*time.Second),
		compact:      c.Compact,
		logger:       cmp.Or(c.Logger, slog.New(slog.DiscardHandler)),
		metrics:      newMetrics(c.Registerer),
		caches:       make(map[quorate.TenantID]*routeCache),
		workers:      cmp.Or(c.Workers, workers.New(runtime.GOMAXPROCS(0))),
		results:      resultcache.New(c.ResultCacheBytes, c.Registerer),
	}
	r.routeMemory.most, r.lists = c.RouteCacheBytes, newLargeLists(c.ListBytes)
	r.SetMaxRemoteBytes(cmp.Or(c.MaxRemoteBytes, 512<<20))
	if r.now == nil {
		r.now = time.Now
	}
	if r.compact == nil {
		r.compact = func(context.Context, quorate.ReplicaSetID) error { return nil }
	}
	r.warmup = newWarmup(r)
	r.served = newServedViews(r.metrics)
	r.requests.New = func() any { return new(request) }
	return r
}

// Close stops the router's background work and closes the views that other nodes have
// pinned here. Call it after all requests have ended and before the replicas are
// closed. It may be called again.
func (r *Router) Close() error {
	r.warmup.close()
	r.served.close()
	return nil
}

// routesOf returns a tenant's route cache.
func (r *Router) routesOf(tenant quorate.TenantID) *routeCache {
	r.mu.RLock()
	c := r.caches[tenant]
	r.mu.RUnlock()
	if c != nil {
		return c
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if c = r.caches[tenant]; c == nil {
		c = newRouteCache(routeCacheSeries / 2)
		c.memory = &r.routeMemory
		c.memory.caches.Add(1)
		r.caches[tenant] = c
	}
	return c
}
