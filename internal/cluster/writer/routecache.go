package writer

import (
	"slices"
	"sync"

	"github.com/quorate/quorate/internal/wire"
)

// routeCache remembers, for one tenant, the routes of series. It maps the keyed hash of
// a series' raw label bytes to its shard hash and its refs in two ReplicaSets. One is
// the set of the current bucket. The other is the set that the series was last written
// to besides: that of the bucket before or after, or an overlay. A series in the cache
// is written without looking at its labels.
//
// It is an open-addressing table of 40-byte slots. Most hits touch one cache line; a Go
// map costs 3 times as much. Keys are 128 bits under a per-process secret and are
// trusted without comparing labels: 2^32 series collide with probability 2^-65.
//
// Memory is bounded by two generations. When the young table has limit slots, it
// becomes the old one. The old table still answers lookups, and an update copies the
// entry to the young one. The next change drops the old table. The caches of all
// tenants together are also bounded in bytes (routeMemory).
type routeCache struct {
	mu         sync.RWMutex
	young, old routeTable
	limit      int // slots of the young table before it turns old
	memory     *routeMemory
}

// cachedRoute is the route of one series.
type cachedRoute struct {
	hash uint64 // wire.ShardHash of the series
	refs [2]setRef
}

// setRef is a series' ref in one ReplicaSet.
type setRef struct {
	set setNumber
	ref wire.SeriesRef
}

// refIn returns the series' ref in a set, if it is known.
func (c *cachedRoute) refIn(set setNumber) (wire.SeriesRef, bool) {
	switch set {
	case c.refs[0].set:
		return c.refs[0].ref, true
	case c.refs[1].set:
		return c.refs[1].ref, true
	}
	return 0, false
}

// keepSets are the sets whose refs a route keeps with priority: the series' set in the
// current bucket and, at that bucket's end, in the next. 0 means none. Otherwise,
// writes to older buckets and overlays would displace a ref that every scrape needs.
type keepSets [2]setNumber

func (k keepSets) has(set setNumber) bool { return set != 0 && (set == k[0] || set == k[1]) }

// learn stores the series' ref in a set. It uses a free slot, or replaces the older ref
// or the one that need not be kept. If both must be kept, the new ref is not stored,
// and the series is sent with its labels each time.
func (c *cachedRoute) learn(set setNumber, ref wire.SeriesRef, keep keepSets) {
	learned := setRef{set: set, ref: ref}
	switch first, second := c.refs[0].set, c.refs[1].set; {
	case second == learned.set:
		c.refs[0], c.refs[1] = learned, c.refs[0]
	case first == learned.set || first == 0:
		c.refs[0] = learned
	case !keep.has(second): // or none is there
		c.refs[0], c.refs[1] = learned, c.refs[0]
	case !keep.has(first):
		c.refs[0] = learned
	}
}

func newRouteCache(limit int) *routeCache { return &routeCache{limit: limit, memory: new(routeMemory)} }

// lookup fills routes[i] for each series that it knows, and appends the positions of
// the others to missing. Their routes are arbitrary.
func (c *routeCache) lookup(series []wire.RequestSeries, routes []cachedRoute, missing []int32) []int32 {
	c.mu.RLock()
	defer c.mu.RUnlock()
	known := len(missing)
	displaced := c.young.findAtHome(series, routes, missing)
	missing = displaced[:known]
	for _, i := range displaced[known:] {
		key := series[i].Key
		if r := c.young.find(key); r != nil {
			routes[i] = *r
		} else if r := c.old.find(key); r != nil {
			routes[i] = *r
		} else {
			missing = append(missing, i)
		}
	}
	return missing
}

// update applies change to the cached route of each series, or to a zero route if there
// is none. It is called only when refs were learned, so never in the steady state.
func (c *routeCache) update(keys []wire.SeriesKey, change func(i int, r *cachedRoute)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for i, key := range keys {
		if c.young.used >= c.limit {
			c.dropOldLocked()
			c.old, c.young = c.young, routeTable{}
		}
		r := c.young.find(key)
		if r == nil {
			var fresh cachedRoute
			if before := c.old.find(key); before != nil {
				fresh = *before
			}
			r = c.insertLocked(key, fresh)
		}
		change(i, r)
	}
}

// routeTable is the open-addressing table: linear probing, a power of two of
// slots, at most three quarters full. The zero key marks a free slot; a series
// whose key is zero is stored under another (see slotKey).
type routeTable struct {
	slots []routeSlot
	used  int
}

type routeSlot struct {
	key   wire.SeriesKey
	route cachedRoute
}

const firstTableSlots = 256

func slotKey(key wire.SeriesKey) wire.SeriesKey {
	if key == (wire.SeriesKey{}) {
		return wire.SeriesKey{Hi: 1}
	}
	return key
}

func (t *routeTable) find(key wire.SeriesKey) *cachedRoute {
	if len(t.slots) == 0 {
		return nil
	}
	key = slotKey(key)
	mask := uint64(len(t.slots) - 1)
	for at := key.Lo & mask; ; at = (at + 1) & mask {
		s := &t.slots[at]
		if s.key == key {
			return &s.route
		}
		if s.key == (wire.SeriesKey{}) {
			return nil
		}
	}
}

// findAtHome fills routes[i] from the first slot that series[i] can be in, and appends
// the positions of those that are not there to others. No branch depends on a slot, so
// the processor waits for many of them at once.
func (t *routeTable) findAtHome(series []wire.RequestSeries, routes []cachedRoute, others []int32) []int32 {
	slots := t.slots
	if len(slots) == 0 {
		slots = make([]routeSlot, 1)
	}
	n, mask := len(others), uint64(len(slots)-1)
	others = slices.Grow(others, len(series))[:n+len(series)]
	for i := range series {
		key := slotKey(series[i].Key)
		s := &slots[key.Lo&mask]
		routes[i], others[n] = s.route, int32(i)
		differs := s.key.Hi ^ key.Hi | (s.key.Lo ^ key.Lo)
		n += int((differs | -differs) >> 63)
	}
	return others[:n]
}

// insert adds a key that the table does not have and returns its route, which is valid
// until the next insert.
func (t *routeTable) insert(key wire.SeriesKey, route cachedRoute) *cachedRoute {
	if t.full() {
		t.grow()
	}
	t.used++
	s := t.free(slotKey(key))
	s.key, s.route = slotKey(key), route
	return &s.route
}

// full reports whether the next insert needs a larger table.
func (t *routeTable) full() bool { return 4*(t.used+1) > 3*len(t.slots) }

func (t *routeTable) free(key wire.SeriesKey) *routeSlot {
	mask := uint64(len(t.slots) - 1)
	at := key.Lo & mask
	for t.slots[at].key != (wire.SeriesKey{}) {
		at = (at + 1) & mask
	}
	return &t.slots[at]
}

func (t *routeTable) grow() {
	old := t.slots
	t.slots = make([]routeSlot, max(firstTableSlots, 2*len(old)))
	for i := range old {
		if old[i].key != (wire.SeriesKey{}) {
			*t.free(old[i].key) = old[i]
		}
	}
}
