// Package merges notices series that become one by a tenant's rules for labels. Their samples then alternate in
// one series, which falsifies rates and sums.
//
// The series that a sender writes is a source, and what the rules make of it is its target. Sources that follow
// each other, like the pods of a deployment, are harmless. Sources with samples at the same time are a merge.
//
// The write path parses a source's labels once, and known series must stay cheap. So the Detector sees each source
// at first sight, and asks for the later samples of a few targets only: of those that have had a second source, and of
// a sample that is the same on all nodes. By that sample, a Report finds sources that write to different nodes.
// Memory is fixed. A merge may be missed while thousands of other targets get new sources.
package merges

import (
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate"
)

const (
	seenSlots    = 1 << 19 // of 40 bytes, allocated for the first tenant with rules
	suspectSlots = 1024
	sampleSlots  = 64
	filterBits   = 1 << 20
	// minWatch is how long a suspect keeps its slot at least: three scrapes at the default interval.
	minWatch = 3 * time.Minute
	// keepFor is how long a merge is reported after its last sample.
	keepFor = 5 * time.Minute
)

// Sighting is a source with its samples in one request.
type Sighting struct {
	// Target and Source are hashes of labels that all nodes compute alike. Target also covers tenant and rules.
	Target, Source uint64
	// Key identifies the source on this node without its labels. See Detector.Wants.
	Key uint64
	// First and Last are the times (ms) of the oldest and the newest sample.
	First, Last int64
}

// Origin says whose a source is, and describes it for people.
type Origin struct {
	Tenant quorate.TenantID `json:"tenant_id"`
	// Rules identifies the tenant's rules for labels. A merge is over when they change.
	Rules  uint64 `json:"rules,string"`
	Source string `json:"source"`
	Target string `json:"target"`
}

// Merge names two sources of one target.
type Merge struct {
	Origin
	// Other is the second source. It is empty until that has sent again.
	Other string `json:"other,omitempty"`

	target uint64
	at     time.Time
}

// String describes the merge in a sentence without a full stop.
func (m Merge) String() string {
	other := m.Other
	if other == "" {
		other = "another series"
	}
	return m.Source + " and " + other + " both become " + m.Target
}

// Detector finds the merges in what one node receives. It is safe for concurrent use. The zero value is ready.
type Detector struct {
	// filter has a bit for the key of each source of the watched targets, and some that are outdated.
	filter [filterBits / 64]atomic.Uint64

	mu       sync.Mutex
	bits     int        // that were set since the filter was built
	seen     []Sighting // the last source of each target
	suspects [suspectSlots]*watch
	samples  [sampleSlots]*watch
	found    map[quorate.TenantID]Merge
}

// Wants reports whether See needs the samples of a known source. It is true for a few others too.
func (d *Detector) Wants(key uint64) bool {
	return d.filter[key%filterBits/64].Load()&(1<<(key%64)) != 0
}

// See notes a source, and reports whether it is merged with another one. changed means that the rules have
// changed its labels. origin is called only if the target is watched.
func (d *Detector) See(now time.Time, s Sighting, changed bool, origin func() Origin) (m Merge, merged bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	w := d.watchOf(now, s, changed)
	if w == nil {
		return m, false
	}
	own, other := w.see(now, s, origin)
	if w == d.suspects[s.Target%suspectSlots] || w == d.samples[s.Target%sampleSlots] {
		d.want(w)
	}
	if other == nil {
		return m, false
	}
	m = Merge{Origin: own.origin, Other: other.origin.Source, target: s.Target, at: now}
	d.found[m.Tenant] = m
	return m, true
}

// watchOf returns the watch of a source's target, or nil if it needs none.
func (d *Detector) watchOf(now time.Time, s Sighting, changed bool) *watch {
	if d.seen == nil {
		d.seen, d.found = make([]Sighting, seenSlots), make(map[quorate.TenantID]Merge)
	}
	suspect, sample := &d.suspects[s.Target%suspectSlots], &d.samples[s.Target%sampleSlots]
	before := d.seen[s.Target%seenSlots]
	d.seen[s.Target%seenSlots] = s
	if (*suspect).isOf(s.Target) {
		return *suspect
	}
	var w *watch
	if (*sample).isOf(s.Target) {
		w = *sample
	}
	switch {
	case before.Target == s.Target && before.Source != s.Source:
		if w == nil {
			w = &watch{target: s.Target, sources: []source{{Sighting: before}}}
		}
		if d.mayReplace(now, *suspect) {
			*suspect, w.suspected = w, now
		}
	case w == nil && changed && (*sample == nil || s.Target < (*sample).target || now.Sub((*sample).newest().at) > keepFor):
		w = &watch{target: s.Target}
		*sample = w
	}
	return w
}

// mayReplace reports whether a suspect gives up its slot. One that shows its tenant's merge does not.
func (d *Detector) mayReplace(now time.Time, w *watch) bool {
	if w == nil {
		return true
	}
	m := d.found[w.newest().origin.Tenant]
	return now.Sub(w.suspected) > minWatch && (m.target != w.target || now.Sub(m.at) > keepFor)
}

// want adds the sources of a watch to the filter. It builds the filter anew when half of its bits are outdated.
func (d *Detector) want(w *watch) {
	d.setBits(w)
	if d.bits < 2*maxSources*(suspectSlots+sampleSlots) {
		return
	}
	d.bits = 0
	for i := range d.filter {
		d.filter[i].Store(0)
	}
	for _, w := range append(d.suspects[:], d.samples[:]...) {
		if w != nil {
			d.setBits(w)
		}
	}
}

func (d *Detector) setBits(w *watch) {
	for i := range w.sources {
		if key := w.sources[i].Key; !d.Wants(key) {
			d.filter[key%filterBits/64].Or(1 << (key % 64))
			d.bits++
		}
	}
}

// Reports returns what this node knows of each tenant's merges.
func (d *Detector) Reports(now time.Time) map[quorate.TenantID]Report {
	d.mu.Lock()
	defer d.mu.Unlock()
	maps.DeleteFunc(d.found, func(_ quorate.TenantID, m Merge) bool { return now.Sub(m.at) > keepFor })
	reports := make(map[quorate.TenantID]Report)
	for tenant, m := range d.found {
		reports[tenant] = Report{Merges: []Merge{m}}
	}
	for _, w := range d.samples {
		if w == nil || now.Sub(w.newest().at) > keepFor {
			continue
		}
		s := w.newest()
		reports[s.origin.Tenant] = reports[s.origin.Tenant].Join(Report{Samples: []Sample{{s.origin, s.Target, s.Source, s.First, s.Last}}})
	}
	return reports
}
