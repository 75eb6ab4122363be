package tsdbshard

import "unsafe"

// room is a slab whose parts can be returned. They are reused once no view can refer to
// them.
type room struct {
	slab
	free [roomClasses + 1][]slabPos // by size in units
	// retired are the returned parts that views may still read, in order of epoch.
	retired []retiredRoom
	drained int // number of retired parts already freed
}

const (
	roomUnit    = 16
	roomClasses = 64
	// maxReusedBytes is the size of the largest part that can be returned. Most encoded histograms fit.
	maxReusedBytes = roomClasses * roomUnit
)

// retiredRoom may be read by views up to epoch.
type retiredRoom struct {
	epoch uint64
	at    slabPos
	units uint8
}

// unitsOf returns the number of units that n bytes take.
func unitsOf(n int) int { return (n + roomUnit - 1) / roomUnit }

// take reserves n bytes, at most maxReusedBytes. It also returns the
// actual size, which includes the rest of the last unit.
func (r *room) take(n int) (at slabPos, size int) {
	units := unitsOf(n)
	free := &r.free[units]
	if k := len(*free); k > 0 {
		at, *free = (*free)[k-1], (*free)[:k-1]
		return at, units * roomUnit
	}
	at, _ = r.alloc(units * roomUnit)
	return at, units * roomUnit
}

// takeExactly reserves n bytes that are never returned. It reuses a returned part if
// there is one, and otherwise reserves exactly n bytes.
func (r *room) takeExactly(n int) (slabPos, []byte) {
	if units := unitsOf(n); units <= roomClasses && len(r.free[units]) > 0 {
		at, _ := r.take(n)
		return at, at.from(r.blocks)[:n:n]
	}
	return r.alloc(n)
}

// give returns a part that no view can refer to.
func (r *room) give(at slabPos, size int) {
	free := &r.free[size/roomUnit]
	before := cap(*free)
	*free = append(*free, at)
	r.beside += int64(cap(*free)-before) * int64(unsafe.Sizeof(at))
}

// retire returns a part that views up to an epoch may refer to.
func (r *room) retire(at slabPos, size int, epoch uint64) {
	before := cap(r.retired)
	r.retired = append(r.retired, retiredRoom{epoch: epoch, at: at, units: uint8(size / roomUnit)})
	r.beside += int64(cap(r.retired)-before) * int64(unsafe.Sizeof(retiredRoom{}))
}

// reclaim frees the parts that were retired before the oldest view was taken.
func (r *room) reclaim(oldest uint64) {
	for r.drained < len(r.retired) && r.retired[r.drained].epoch < oldest {
		p := r.retired[r.drained]
		r.give(p.at, int(p.units)*roomUnit)
		r.drained++
	}
	if 2*r.drained > len(r.retired) {
		n := copy(r.retired, r.retired[r.drained:])
		r.retired, r.drained = r.retired[:n], 0
	}
}
