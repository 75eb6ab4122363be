package tombstone

import (
	"sort"

	"github.com/prometheus/prometheus/tsdb/tombstones"
)

// Tombstone is one delete entry. A shard keeps it until no block or memcache has
// samples from before it. It is immutable.
type Tombstone struct {
	Index            uint64 // of the entry
	MinTime, MaxTime int64  // ms, both inclusive
	Series           Runs
}

// Approximate size in bytes of a tombstone and of each of its runs.
const (
	tombstoneBytes = 64
	refRunBytes    = 8
)

func (t *Tombstone) bytes() int64 { return tombstoneBytes + refRunBytes*int64(len(t.Series)) }

// List holds the tombstones of a shard in log order. It is replaced, never
// changed in place.
type List []*Tombstone

// After returns the tombstones of entries after an index. They mask a block or memcache
// whose interval ends there (PROTOCOL 19).
func (l List) After(index uint64) List {
	i := sort.Search(len(l), func(i int) bool { return l[i].Index > index })
	return l[i:]
}

// Until returns the tombstones of entries up to an index.
func (l List) Until(index uint64) List { return l[:len(l)-len(l.After(index))] }

// Of returns the tombstones that delete samples of a series.
func (l List) Of(ref uint32) List {
	var of List
	for _, t := range l {
		if t.Series.has(ref) {
			of = append(of, t)
		}
	}
	return of
}

// Bytes returns about how much memory the tombstones take.
func (l List) Bytes() (n int64) {
	for _, t := range l {
		n += t.bytes()
	}
	return n
}

// Intervals returns the deleted time ranges. All tombstones must be of one series.
func (l List) Intervals() tombstones.Intervals {
	var in tombstones.Intervals
	for _, t := range l {
		in = in.Add(tombstones.Interval{Mint: t.MinTime, Maxt: t.MaxTime})
	}
	return in
}

// Deletes reports whether ascending intervals contain a timestamp.
func Deletes(in tombstones.Intervals, t int64) bool {
	i := sort.Search(len(in), func(i int) bool { return in[i].Maxt >= t })
	return i < len(in) && in[i].Mint <= t
}

// Covers reports whether ascending intervals contain some of [mint, maxt], and whether
// one of them contains the whole of it.
func Covers(in tombstones.Intervals, mint, maxt int64) (some, whole bool) {
	i := sort.Search(len(in), func(i int) bool { return in[i].Maxt >= mint })
	if i == len(in) || in[i].Mint > maxt {
		return false, false
	}
	return true, in[i].Mint <= mint && in[i].Maxt >= maxt
}
