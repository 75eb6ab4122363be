package merges

import "slices"

// Report is what some nodes know of one tenant's merges.
type Report struct {
	// Merges has the newest that each node has found by itself.
	Merges  []Merge  `json:"merges,omitempty"`
	Samples []Sample `json:"samples,omitempty"`
}

// Sample is the source of a target that a node watches for the comparison with other nodes. Each node
// chooses the targets with the lowest hashes, so nodes with similar targets choose many of the same.
type Sample struct {
	Origin
	TargetHash uint64 `json:"target_hash,string"`
	SourceHash uint64 `json:"source_hash,string"`
	First      int64  `json:"first"`
	Last       int64  `json:"last"`
}

// Join returns the reports of two groups of nodes as one.
func (r Report) Join(o Report) Report {
	return Report{slices.Concat(r.Merges, o.Merges), slices.Concat(r.Samples, o.Samples)}
}

// Under returns a merge that the tenant's present rules cause, if there is one.
func (r Report) Under(rules uint64) (_ Merge, found bool) {
	for _, m := range r.Merges {
		if m.Rules == rules {
			return m, true
		}
	}
	byTarget := make(map[uint64]Sample)
	for _, s := range r.Samples {
		o, known := byTarget[s.TargetHash]
		if known && s.Rules == rules && s.SourceHash != o.SourceHash && s.First <= o.Last && o.First <= s.Last {
			return Merge{Origin: s.Origin, Other: o.Source}, true
		}
		byTarget[s.TargetHash] = s
	}
	return Merge{}, false
}
