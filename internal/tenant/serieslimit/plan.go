package serieslimit

import (
	"cmp"
	"slices"
	"time"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/memory"
)

// Usage is the memory of the series on one node.
type Usage struct {
	// Limit is the memory that the node's process may use, in bytes. 0 means no limit.
	Limit int64
	// RouteBytes is the memory of the route caches.
	RouteBytes int64
	// Sets are the node's open replicas.
	Sets map[quorate.ReplicaSetID]Footprint
}

// Footprint is the memory of the series of one open replica.
type Footprint struct {
	Series     int64
	IndexBytes int64
	// SealBytes is what the seal needs in addition while it runs.
	SealBytes int64
}

// Held returns the memory that the series hold now.
func (u Usage) Held() int64 {
	held := u.RouteBytes
	for _, f := range u.Sets {
		held += f.IndexBytes
	}
	return held
}

// routeBytes is the mean memory of a series in a route cache.
const routeBytes = 50

// Age tells how the time of a set relates to the present.
type Age uint8

const (
	// Old sets have late or imported samples. Nobody knows when they are sealed.
	Old Age = iota
	// Adjacent sets are of the next bucket, or of the one that waits for its seal. The
	// current bucket never has both open with series.
	Adjacent
	// Current sets are of the present time. All their series may go on in the next bucket.
	Current
)

// AgeOf returns the age of a set with a time range, whose policy has a late window.
func AgeOf(of quorate.TimeRange, lateWindow time.Duration, now time.Time) Age {
	switch {
	case of.Contains(now.UnixMilli()):
		return Current
	case of.End > now.Add(-2*lateWindow).UnixMilli(): // the seal waits at most so long
		return Adjacent
	}
	return Old
}

// plan sums up the sets of a node.
type plan struct {
	limit, routes int64
	index         [Current + 1]int64 // by age
	series        int64              // of the current sets
	seal          [Current + 1]int64 // the largest of each age, since seals of that size take turns
	old           []oldSet           // those with series
}

type oldSet struct {
	id    quorate.ReplicaSetID
	index int64
}

// add adds a set. writing is the memory of its series that are admitted and not applied yet.
func (p *plan) add(id quorate.ReplicaSetID, f Footprint, age Age, writing int64) {
	p.index[age] += f.IndexBytes + writing
	p.seal[age] = max(p.seal[age], f.SealBytes)
	switch {
	case age == Current:
		p.series += f.Series
	case age == Old && (f.Series > 0 || writing > 0):
		p.old = append(p.old, oldSet{id, f.IndexBytes + writing})
	}
}

// held returns the memory that the series need if no further one is added.
func (p *plan) held() int64 {
	return p.index[Old] + p.index[Adjacent] + p.index[Current] + p.routes + slices.Max(p.seal[:])
}

// need returns the memory that the series need at their peak: the current and the next bucket
// are open, both have all current series, a set is being sealed, and writes of all series
// arrive at this node.
func (p *plan) need() int64 {
	routes := max(p.routes, min(p.series*routeBytes, memory.SharesOf(p.limit).Routes))
	return p.index[Old] + p.index[Current] + max(p.index[Current], p.index[Adjacent]) + routes + slices.Max(p.seal[:])
}

// needFor returns what must be within the share before a set of an age gets new series. Old
// sets count twice for that, so they leave as much to the present as they take.
func (p *plan) needFor(age Age) int64 {
	if age == Old {
		return p.need() + p.index[Old]
	}
	return p.need()
}

// roomWithoutOld returns what would be left of the share if all old sets were sealed.
func (p *plan) roomWithoutOld() int64 {
	without := *p
	without.index[Old], without.seal[Old] = 0, 0
	return memory.SharesOf(p.limit).Series - without.need()
}

// toSeal returns the largest old sets, which have half of the memory of all.
func (p *plan) toSeal() (sets []quorate.ReplicaSetID) {
	slices.SortFunc(p.old, func(a, b oldSet) int { return cmp.Or(cmp.Compare(b.index, a.index), cmp.Compare(a.id, b.id)) })
	freed := int64(0)
	for _, set := range p.old {
		sets = append(sets, set.id)
		if freed += set.index; 2*freed >= p.index[Old] {
			break
		}
	}
	return sets
}
