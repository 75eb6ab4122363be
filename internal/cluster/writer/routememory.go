package writer

import (
	"sync/atomic"
	"unsafe"

	"github.com/quorate/quorate/internal/wire"
)

const routeSlotBytes = int64(unsafe.Sizeof(routeSlot{}))

// routeMemory is the memory of the route caches of all tenants.
type routeMemory struct {
	most         int64 // 0 means no limit
	used, caches atomic.Int64
}

// RouteCacheBytes returns the memory of the route caches.
func (w *Writer) RouteCacheBytes() int64 { return w.routeMemory.used.Load() }

// allows reports whether a table may double from a size. Small tables always may, so that one
// tenant cannot take the cache from all others. They add at most a quarter to the limit.
func (m *routeMemory) allows(bytes int64) bool {
	return m.most == 0 || m.used.Load()+bytes <= m.most || 2*bytes <= m.most/4/max(m.caches.Load(), 1)
}

func (t *routeTable) bytes() int64 { return int64(len(t.slots)) * routeSlotBytes }

// insertLocked adds a route to the young table. If the table is full and there is no memory for
// a larger one, the old table is dropped, or the route replaces another.
func (c *routeCache) insertLocked(key wire.SeriesKey, route cachedRoute) *cachedRoute {
	if c.young.full() && len(c.young.slots) > 0 && !c.memory.allows(c.young.bytes()) {
		c.dropOldLocked()
		if !c.memory.allows(c.young.bytes()) {
			// Keys are random, so this is random eviction. Unlike a flush, it keeps most hits
			// when there are a few more series than slots.
			c.young.evict(key.Hi)
		}
	}
	before := c.young.bytes()
	r := c.young.insert(key, route)
	if grown := c.young.bytes() - before; grown > 0 {
		c.memory.used.Add(grown)
	}
	return r
}

func (c *routeCache) dropOldLocked() {
	if len(c.old.slots) > 0 {
		c.memory.used.Add(-c.old.bytes())
		c.old = routeTable{}
	}
}

// evict removes the first route at or after a slot, by backward shift deletion. The table must
// not be empty.
func (t *routeTable) evict(at uint64) {
	mask := uint64(len(t.slots) - 1)
	gap := at & mask
	for t.slots[gap].key == (wire.SeriesKey{}) {
		gap = (gap + 1) & mask
	}
	for next := (gap + 1) & mask; t.slots[next].key != (wire.SeriesKey{}); next = (next + 1) & mask {
		if home := t.slots[next].key.Lo & mask; (next-home)&mask >= (next-gap)&mask {
			t.slots[gap], gap = t.slots[next], next
		}
	}
	t.slots[gap] = routeSlot{}
	t.used--
}
