package slab

import "unsafe"

// Pool is a slab whose parts can be returned. They are reused once no view can refer to
// them.
type Pool struct {
	Slab
	free [roomClasses + 1][]Pos // by size in units
	// retired are the returned parts that views may still read, in order of epoch.
	retired []retiredRoom
	drained int // number of retired parts already freed
}

const (
	roomUnit    = 16
	roomClasses = 64
	// MaxReusedBytes is the size of the largest part that can be returned. Most encoded histograms fit.
	MaxReusedBytes = roomClasses * roomUnit
)

// retiredRoom may be read by views up to epoch.
type retiredRoom struct {
	epoch uint64
	at    Pos
	units uint8
}

// unitsOf returns the number of units that n bytes take.
func unitsOf(n int) int { return (n + roomUnit - 1) / roomUnit }

// PartSize returns the size of the part that Take reserves for n bytes.
func PartSize(n int) int { return unitsOf(n) * roomUnit }

// Take reserves n bytes, at most MaxReusedBytes. It also returns the
// actual size, which includes the rest of the last unit.
func (r *Pool) Take(n int) (at Pos, size int) {
	units := unitsOf(n)
	free := &r.free[units]
	if k := len(*free); k > 0 {
		at, *free = (*free)[k-1], (*free)[:k-1]
		return at, units * roomUnit
	}
	at, _ = r.Alloc(units * roomUnit)
	return at, units * roomUnit
}

// TakeExactly reserves n bytes that are never returned. It reuses a returned part if
// there is one, and otherwise reserves exactly n bytes.
func (r *Pool) TakeExactly(n int) (Pos, []byte) {
	if units := unitsOf(n); units <= roomClasses && len(r.free[units]) > 0 {
		at, _ := r.Take(n)
		return at, at.From(r.Blocks)[:n:n]
	}
	return r.Alloc(n)
}

// Give returns a part that no view can refer to.
func (r *Pool) Give(at Pos, size int) {
	free := &r.free[size/roomUnit]
	before := cap(*free)
	*free = append(*free, at)
	r.Beside += int64(cap(*free)-before) * int64(unsafe.Sizeof(at))
}

// Retire returns a part that views up to an epoch may refer to.
func (r *Pool) Retire(at Pos, size int, epoch uint64) {
	before := cap(r.retired)
	r.retired = append(r.retired, retiredRoom{epoch: epoch, at: at, units: uint8(size / roomUnit)})
	r.Beside += int64(cap(r.retired)-before) * int64(unsafe.Sizeof(retiredRoom{}))
}

// Retired returns the number of parts that wait for Reclaim.
func (r *Pool) Retired() int { return len(r.retired) - r.drained }

// Reclaim frees the parts that were retired before the oldest view was taken.
func (r *Pool) Reclaim(oldest uint64) {
	for r.drained < len(r.retired) && r.retired[r.drained].epoch < oldest {
		p := r.retired[r.drained]
		r.Give(p.at, int(p.units)*roomUnit)
		r.drained++
	}
	if 2*r.drained > len(r.retired) {
		n := copy(r.retired, r.retired[r.drained:])
		r.retired, r.drained = r.retired[:n], 0
	}
}
