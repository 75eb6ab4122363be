package tsdbshard

import (
	"encoding/binary"
	"math"

	"github.com/cespare/xxhash/v2"

	"github.com/quorate/quorate"
)

// changes records, for each slice of a set's time, the index of the last entry that
// changed samples in it since the state was loaded.
type changes struct {
	origin *origin

	start int64 // ms
	width uint64
	last  []uint64 // by slice; nil while nothing has changed

	// The last recorded slice. Most samples of a batch have about the same time.
	index    uint64
	from, to int64
}

// origin identifies one loaded state by its address. An index alone does not identify
// samples: a replica that replaces a diverged one reaches the same indexes.
type origin struct{ _ byte }

// The slices are short, one minute of a day, so that little is evaluated again after
// each scrape.
const changeSlices = 1440

func newChanges(r quorate.TimeRange) changes {
	return changes{origin: new(origin), start: r.Start, width: uint64(r.End-r.Start)/changeSlices + 1} // the whole int64 range fits into a uint64
}

// slice returns the number of a time's slice. The first and the last slice include the
// times outside the bounds, because the bounds may change.
func (c *changes) slice(t int64) uint64 {
	if t < c.start {
		return 0
	}
	return min(uint64(t-c.start)/c.width, changeSlices-1)
}

// times returns the time range of a slice.
func (c *changes) times(slice uint64) quorate.TimeRange {
	r := quorate.TimeRange{Start: c.start + int64(slice*c.width), End: c.start + int64((slice+1)*c.width)}
	if slice == 0 {
		r.Start = math.MinInt64
	}
	if slice == changeSlices-1 {
		r.End = math.MaxInt64
	}
	return r
}

// note records that an entry changed samples at time t.
func (c *changes) note(index uint64, t int64) {
	if index == c.index && t >= c.from && t < c.to {
		return
	}
	slice := c.slice(t)
	c.noteSlices(index, slice, slice)
	r := c.times(slice)
	c.index, c.from, c.to = index, r.Start, r.End
}

// noteRange is note for a closed range.
func (c *changes) noteRange(index uint64, mint, maxt int64) {
	c.noteSlices(index, c.slice(mint), c.slice(maxt))
}

func (c *changes) noteSlices(index, first, last uint64) {
	if c.last == nil {
		c.last = make([]uint64, changeSlices)
	}
	for i := first; i <= last; i++ {
		c.last[i] = index
	}
}

// after lists the time ranges of the slices that changed after an index. Adjacent
// slices are joined.
func (c *changes) after(index uint64) (times []quorate.TimeRange) {
	for i, last := range c.last {
		if last <= index {
			continue
		}
		r := c.times(uint64(i))
		if n := len(times); n > 0 && times[n-1].End == r.Start {
			times[n-1].End = r.End
			continue
		}
		times = append(times, r)
	}
	return times
}

// SampleState identifies a state of a tenant's samples in a set. Equal states have
// equal samples.
type SampleState struct {
	origin *origin // nil for a sealed set
	number uint64  // the applied index, or a hash of the IDs of the deletions since the seal
	file   uint64  // the beginning of a sealed file's hash
}

// SampleState returns the state of the view's samples.
func (v *View) SampleState(quorate.TenantID) SampleState {
	return SampleState{origin: v.st.changes.origin, number: v.applied}
}

// ChangedSince lists, in order, the time ranges in which the view's samples may differ
// from those of another state.
func (v *View) ChangedSince(_ quorate.TenantID, other SampleState) []quorate.TimeRange {
	v.shard.mu.RLock()
	defer v.shard.mu.RUnlock()
	if other.origin != v.st.changes.origin {
		return anyTime // the changes since then are not recorded
	}
	return v.st.changes.after(min(other.number, v.applied))
}

var anyTime = []quorate.TimeRange{{Start: math.MinInt64, End: math.MaxInt64}}

// Set returns the view's set.
func (v *View) Set() quorate.ReplicaSetID { return v.shard.cfg.Set }

// Set returns the view's set.
func (v *SealedView) Set() quorate.ReplicaSetID { return v.sealed.cfg.Set }

// SampleState returns the state of the view's samples. Deletions change the samples of
// a sealed set. So does a recovery, after which the set is sealed with another file.
func (v *SealedView) SampleState(tenant quorate.TenantID) SampleState {
	s := SampleState{file: binary.LittleEndian.Uint64(v.sealed.file.Hash[:])}
	if mask := v.masks.of(tenant); mask != nil {
		var ids []byte
		for i := range mask.deletions {
			ids = binary.LittleEndian.AppendUint64(ids, mask.deletions[i].ID)
		}
		s.number = xxhash.Sum64(ids)
	}
	return s
}

// ChangedSince is View.ChangedSince.
func (v *SealedView) ChangedSince(tenant quorate.TenantID, other SampleState) []quorate.TimeRange {
	if other == v.SampleState(tenant) {
		return nil
	}
	return anyTime
}
