package block

import (
	"container/list"
	"sync"
)

// Cache caches verified and parsed pages up to a number of bytes and evicts the least
// recently used. Any number of blocks and goroutines may share it. A nil Cache caches
// nothing.
type Cache struct {
	max int64

	mu     sync.Mutex
	lastID uint64
	bytes  int64
	order  *list.List // of *cached, most recently used first
	pages  map[pageKey]*list.Element
	blocks map[uint64]map[pageKey]struct{} // the cached pages of each block, for drop
}

// pageKey identifies a page among all blocks of a cache.
type pageKey struct {
	block uint64
	kind  pageKind
	page  uint32
}

// parsedRow marks the key of a row instead of a page. The key has the row's number.
const parsedRow = 0x20

type cached struct {
	key  pageKey
	page cacheable
}

// cacheable is immutable.
type cacheable interface {
	// size is its memory in bytes.
	size() int
}

// parsedPage is a decoded page.
type parsedPage interface {
	cacheable
	// span returns the number of its first row, and how many rows it has.
	span() (first uint64, rows uint32)
}

// cacheEntryBytes is the approximate overhead of the cache per page.
const cacheEntryBytes = 256

// NewCache creates a cache of at most maxBytes.
func NewCache(maxBytes int64) *Cache {
	return &Cache{
		max: maxBytes, order: list.New(),
		pages: make(map[pageKey]*list.Element), blocks: make(map[uint64]map[pageKey]struct{}),
	}
}

// Bytes returns the memory of the cached pages.
func (c *Cache) Bytes() int64 {
	if c == nil {
		return 0
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.bytes
}

// Option changes how a block is opened.
type Option func(*file)

// WithCache makes a block cache its pages in c. Without a cache, every random read of a
// page goes to the file.
func WithCache(c *Cache) Option { return func(f *file) { f.cache = c } }

// WithDamaged makes every reader that finds a damaged page call fn. It may be called
// from any goroutine and must not read the block. path names the file in this error and
// in those of the readers, unless it is empty.
func WithDamaged(path string, fn func(error)) Option {
	return func(f *file) { f.path, f.damaged = path, fn }
}

func (c *Cache) newID() uint64 {
	if c == nil {
		return 0
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.lastID++
	return c.lastID
}

func (c *Cache) get(key pageKey) cacheable {
	if c == nil {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	e, ok := c.pages[key]
	if !ok {
		return nil
	}
	c.order.MoveToFront(e)
	return e.Value.(*cached).page
}

func (c *Cache) put(key pageKey, p cacheable) {
	if c == nil || int64(p.size()+cacheEntryBytes) > c.max {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if _, ok := c.pages[key]; ok {
		return // two readers loaded the page at the same time
	}
	c.pages[key] = c.order.PushFront(&cached{key: key, page: p})
	of := c.blocks[key.block]
	if of == nil {
		of = make(map[pageKey]struct{})
		c.blocks[key.block] = of
	}
	of[key] = struct{}{}
	c.bytes += int64(p.size() + cacheEntryBytes)
	for c.bytes > c.max {
		c.removeLocked(c.order.Back())
	}
}

// drop removes the pages of a block.
func (c *Cache) drop(block uint64) {
	if c == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for key := range c.blocks[block] {
		c.removeLocked(c.pages[key])
	}
}

func (c *Cache) removeLocked(e *list.Element) {
	gone := c.order.Remove(e).(*cached)
	delete(c.pages, gone.key)
	of := c.blocks[gone.key.block]
	delete(of, gone.key)
	if len(of) == 0 {
		delete(c.blocks, gone.key.block)
	}
	c.bytes -= int64(gone.page.size() + cacheEntryBytes)
}

// load returns a page from the cache or reads and parses it.
func load[P parsedPage](f *file, c *Cache, kind pageKind, i int, parse func(body []byte) (P, error)) (P, error) {
	key := pageKey{block: f.id, kind: kind, page: uint32(i)}
	if p, ok := c.get(key).(P); ok {
		return p, nil
	}
	var p P
	e, err := f.entry(kind, i)
	if err == nil {
		p, err = parsePage(f, e, i, make([]byte, e.length), parse)
	}
	if err == nil {
		c.put(key, p)
	}
	return p, err
}
