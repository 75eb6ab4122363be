package archive

import (
	"time"

	"github.com/quorate/quorate/metasvc/clusterstate"
)

// Progress describes the rounds of one metadata leader.
type Progress struct {
	// Since is when it began them, and Every the time between two.
	Since time.Time     `json:"since"`
	Every time.Duration `json:"every_ns"`
	// Error says why the last round wrote no point. Failures say what nodes could not upload for the last one.
	Error    string   `json:"error,omitempty"`
	Failures []string `json:"failures,omitempty"`
	// Point is the number of the newest point, or 0 if none is known. Bytes is the size of its objects.
	Point   uint64    `json:"point"`
	Bytes   uint64    `json:"bytes"`
	Written time.Time `json:"written,omitzero"`
	// Through is that of its Ref, and zero if it is incomplete. Behind counts the shards that it repeats or lacks.
	Through time.Time `json:"through,omitzero"`
	Behind  int       `json:"behind"`
	// Collection is the last that has succeeded, and Collected when it began. Uncollected says why the last one has not.
	Collected   time.Time  `json:"collected,omitzero"`
	Collection  Collection `json:"collection,omitzero"`
	Uncollected string     `json:"uncollected,omitempty"`
}

// Amount is a number of sealed sets, and the size of their files.
type Amount struct {
	Sets  int    `json:"sets"`
	Bytes uint64 `json:"bytes"`
}

// Census counts sealed sets by where their files are.
type Census struct {
	// Archived are in the cluster's own archive, and Waiting are not.
	Archived Amount `json:"archived"`
	Waiting  Amount `json:"waiting"`
	// Cold are only in an archive. AtOrigin may be only in that from which the cluster was restored.
	Cold     Amount `json:"cold"`
	AtOrigin Amount `json:"at_origin"`
}

// Count counts the sealed sets that queries read.
func Count(m *clusterstate.Map) (c Census) {
	for _, set := range m.Sets() {
		if set.Sealed == nil || !IsKept(m, set) {
			continue
		}
		for amount, is := range map[*Amount]bool{&c.Archived: set.Archived, &c.Waiting: !set.Archived, &c.Cold: set.Cold, &c.AtOrigin: set.AtOrigin} {
			if is {
				amount.Sets, amount.Bytes = amount.Sets+1, amount.Bytes+set.Sealed.File.Bytes
			}
		}
	}
	return c
}

// IsKept reports whether a set belongs into a point: it is neither replaced nor being dropped.
func IsKept(m *clusterstate.Map, set *clusterstate.ReplicaSet) bool {
	b := m.BucketOf(set)
	return b != nil && b.State == clusterstate.BucketOpen && (b.Sets[set.Shard] == set || b.Overlays[set.Shard] == set)
}
