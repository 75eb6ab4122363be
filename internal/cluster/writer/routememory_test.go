package writer

import (
	"math/rand/v2"
	"testing"

	"github.com/quorate/quorate/internal/wire"
)

func TestARouteCacheWithoutMemoryReplacesRoutes(t *testing.T) {
	c, random := newRouteCache(1<<20), rand.New(rand.NewPCG(1, 2))
	c.memory.most = 1024 * routeSlotBytes
	keys := make([]wire.SeriesKey, 5000)
	for i := range keys {
		keys[i] = wire.SeriesKey{Hi: random.Uint64(), Lo: random.Uint64()}
	}
	c.update(keys, func(i int, r *cachedRoute) { r.hash = uint64(i) })
	found := 0
	for i, key := range keys {
		if r := c.young.find(key); r != nil {
			if found++; r.hash != uint64(i) {
				t.Fatalf("key %d has the route of %d", i, r.hash)
			}
		}
	}
	if used := c.memory.used.Load(); used != c.memory.most || found != 768 || c.young.find(keys[len(keys)-1]) == nil {
		t.Errorf("%d routes in %d bytes; want 768 in %d, with the newest", found, used, c.memory.most)
	}
}
