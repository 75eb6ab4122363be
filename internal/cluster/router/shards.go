package router

import (
	"fmt"
	"math"
	"slices"

	"github.com/quorate/quorate/metasvc"
)

// Shard says where to read the samples of one shard of one bucket.
type Shard struct {
	// Base has the shard's samples. Overlay has the late samples over it, and is nil if
	// there is none.
	Base, Overlay *metasvc.ReplicaSet
	// Oldest is the time (ms) before which retention hides the samples.
	Oldest int64
}

// ShardsFor lists the shards that may have a tenant's samples in [mint, maxt], ordered
// by the start of their bucket. It uses every policy in the part of the tenant's
// placement history that the range touches (PROTOCOL 11). Buckets that are being
// dropped are past retention.
//
// A bucket that was cut may have samples past its end (PROTOCOL 13).
//
// A bucket that is planned in this node's map may be open in another node's map, and
// that node may have written to it (PROTOCOL 8). So the bucket's sets are read if they
// exist. forming means that some do not exist yet in this map. On a single
// node planned buckets are empty, because writes are routed by this same map.
func (r *Router) ShardsFor(record *metasvc.Tenant, m *metasvc.Map, mint, maxt int64) (shards []Shard, forming bool) {
	history := record.PlacementsOverlapping(mint, maxt)
	for i, h := range history {
		from, to := max(mint, h.From), maxt
		if i+1 < len(history) {
			to = min(to, history[i+1].From-1)
		}
		oldest := r.Oldest(record, m.Policy(h.Policy))
		buckets := m.BucketsToRead(h.Policy, from, to)
		if len(buckets) > 0 {
			shards = slices.Grow(shards, len(buckets)*len(buckets[0].Sets))
		}
		for _, b := range buckets {
			if b.State != metasvc.BucketOpen && (r.peers == nil || b.State != metasvc.BucketPlanned) {
				continue
			}
			for shard := range b.Sets {
				s := Shard{Oldest: oldest}
				s.Base, s.Overlay = b.Readable(shard)
				if b.Range.End <= from && s.Base.ReadRange().End <= from {
					continue // its bucket was cut, and other shards of it had samples since
				}
				if s.Base.State == metasvc.ReplicaSetForming {
					forming = true
					continue
				}
				shards = append(shards, s)
			}
		}
	}
	return shards, forming
}

// Oldest returns the time (ms) before which a tenant's samples are hidden. The shorter
// retention counts: the tenant's own or the policy's.
func (r *Router) Oldest(record *metasvc.Tenant, policy *metasvc.Policy) int64 {
	if policy == nil {
		return math.MinInt64 // not in the map, and neither are its buckets
	}
	return r.now().UnixMilli() - policy.RetentionOf(record).Milliseconds()
}

// ShardAndTimes names the shard and the time range of a set in errors.
func ShardAndTimes(set *metasvc.ReplicaSet) string {
	return fmt.Sprintf("shard %d of %v", set.Shard, set.Bounds.Range)
}
