package simulation

import (
	"math/rand/v2"
	"sync"
	"time"
)

// chance is a stream of random numbers from a run's seed. It is safe for concurrent
// use.
type chance struct {
	mu sync.Mutex
	r  *rand.Rand
}

// newChance returns one of a seed's streams. Each actor has its own, so that a change
// in one actor does not affect the others.
func newChance(seed, stream uint64) *chance { return &chance{r: rand.New(rand.NewPCG(seed, stream))} }

// below returns a random integer in [0, n). n must be positive.
func (c *chance) below(n int) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.r.IntN(n)
}

// happens returns true with probability p.
func (c *chance) happens(p float64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.r.Float64() < p
}

// between returns a random duration in [from, to).
func (c *chance) between(from, to time.Duration) time.Duration {
	if to <= from {
		return from
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return from + time.Duration(c.r.Int64N(int64(to-from)))
}

// sleep waits for virtual time to pass. Nothing interrupts it.
func sleep(d time.Duration) { <-time.NewTimer(d).C }
