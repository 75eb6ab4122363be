// Package rulememory shares a node's memory for rules, or for alerts, between tenants.
//
// A tenant may hold no more than it leaves free. So one alone gets half of a pool, all together never exceed it,
// and the largest tenant is the first to be over its share. Nothing waits: rules hold their memory for days.
package rulememory

import "sync/atomic"

// Pool is the memory of all tenants. It is safe for concurrent use.
type Pool struct {
	limit int64
	held  atomic.Int64
}

// NewPool returns a pool of some bytes.
func NewPool(bytes int64) *Pool { return &Pool{limit: bytes} }

// Held returns what all tenants hold.
func (p *Pool) Held() int64 { return p.held.Load() }

// Share is what one tenant holds of a Pool. It is safe for concurrent use.
type Share struct {
	pool *Pool
	held atomic.Int64
}

// Share returns an empty share.
func (p *Pool) Share() *Share { return &Share{pool: p} }

// Alone returns what a tenant may hold if no other holds anything.
func (s *Share) Alone() int64 { return s.pool.limit / 2 }

// Limit returns what the tenant may hold now.
func (s *Share) Limit() int64 {
	others := s.pool.held.Load() - s.held.Load()
	return max(s.pool.limit-others, 0) / 2
}

// Fits reports whether the tenant may hold more bytes.
func (s *Share) Fits(more int64) bool { return s.held.Load()+more <= s.Limit() }

// Add counts bytes, whether they fit or not. Negative ones are released.
func (s *Share) Add(bytes int64) {
	s.held.Add(bytes)
	s.pool.held.Add(bytes)
}
