package router

import (
	"fmt"
	"sync/atomic"

	"github.com/quorate/quorate/internal/wire"
	"github.com/quorate/quorate/tsdbshard"
)

// FixedLimit is a limit of a set that no setting raises, and how much of it is used.
type FixedLimit struct {
	// Of says what is counted.
	Of          string
	Used, Limit int64
	// Lasting means that a seal does not free it, because the next overlay counts its base.
	Lasting bool
}

func (l FixedLimit) part() float64 { return float64(l.Used) / float64(l.Limit) }

// capacity keeps an open set within its fixed limits (PROTOCOL 38).
type capacity struct {
	limit tsdbshard.Fill
	// readBase is called until it knows the fill of the set's base.
	readBase func() (_ tsdbshard.Fill, known bool)
	base     atomic.Pointer[tsdbshard.Fill]
}

// LimitFill sets the fill from which the set gets no new series. base returns what the set below
// an overlay adds. LimitFill must be called before the replica is added to Replicas.
func (r *Replica) LimitFill(limit tsdbshard.Fill, base func() (_ tsdbshard.Fill, known bool)) {
	r.capacity.limit, r.capacity.readBase = limit, base
}

func (c *capacity) baseFill() tsdbshard.Fill {
	if f := c.base.Load(); f != nil {
		return *f
	}
	if c.readBase != nil {
		if f, known := c.readBase(); known {
			c.base.Store(&f)
			return f
		}
	}
	return tsdbshard.Fill{}
}

// NearestLimit returns the fixed limit of which an open replica uses the largest part.
func (r *Replica) NearestLimit() FixedLimit {
	own, base, limit := r.shard.Fill(), r.capacity.baseFill(), r.capacity.limit
	nearest := FixedLimit{"bytes of labels", own.LabelBytes, limit.LabelBytes, false}
	for _, l := range [...]FixedLimit{
		{"bytes of names of labels and metric families", own.NameBytes + base.NameBytes, limit.NameBytes, true},
		{"series and distinct labels", own.Entries + base.Entries, limit.Entries, true},
	} {
		if l.part() > nearest.part() {
			nearest = l
		}
	}
	return nearest
}

// rejectIfFull returns the result of a batch with new series for a full set, or else nil. It
// reserves nothing: the group's queue bounds the batches that have passed and are not applied.
func (r *Replica) rejectIfFull(batch []byte) *wire.BatchResult {
	l := r.NearestLimit()
	if l.Used < l.Limit {
		return nil
	}
	r.noteNoMemory()
	tenant, definitions, _, err := wire.Definitions(batch)
	unknown := r.shard.Unknown(tenant, definitions)
	if err != nil || len(unknown) == 0 {
		return nil
	}
	return &wire.BatchResult{
		Status: wire.BatchTooManySeries, Excess: unknown,
		NoMemory: fmt.Sprintf("set %v takes no new series: it has reached the fixed limit of %d %s; see quorate ctl status", r.set, l.Limit, l.Of),
	}
}
