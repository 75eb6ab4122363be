package clusterstate

import (
	"math"

	"github.com/quorate/quorate"
)

// instancesFormat is the first format in which every node derives the label instance for OTLP resources without
// an instance id. If only some nodes did, a sender would write each series under two label sets, and sums would double.
const instancesFormat quorate.Format = 18

// instancesPending is the value of Cluster.InstancesFrom until BeginInstances is applied.
const instancesPending = math.MaxInt64

// InstancesFrom returns the time (ms) since which the cluster derives instances, or 0 if it always has. begun is
// false if it does not yet.
func (m *Map) InstancesFrom() (from int64, begun bool) {
	from = m.Cluster.instancesFrom()
	return from, from != instancesPending
}

func (c *Cluster) instancesFrom() int64 {
	switch format := c.format(); {
	case format == quorate.OldestFormat: // a new cluster begins with it, and its release had no OTLP
		return 0
	case format < instancesFormat:
		return instancesPending
	}
	return c.InstancesFrom
}

// BeginInstances sets Cluster.InstancesFrom of an upgraded cluster to Now (ms), and Tenant.EarlyDeltas. Its result
// is IntentResult.
type BeginInstances struct{ Now int64 }

// Type implements Command.
func (BeginInstances) Type() CommandType { return typeBeginInstances }

func (c BeginInstances) apply(s *State, _ uint64) any {
	if !s.MayBeginInstances() || c.Now <= 0 || c.Now > maxClock {
		return Refuse(ReasonOutdated, "instances do not begin at %s", quorate.FormatTime(c.Now))
	}
	cluster := *s.Cluster
	cluster.InstancesFrom = c.Now
	s.putCluster(&cluster)
	for _, t := range ByKey(s.Tenants) {
		if t.HasDeltas {
			changed := *t
			changed.EarlyDeltas = true
			s.putTenant(&changed)
		}
	}
	return IntentResult{Index: s.Index}
}

// MayBeginInstances reports whether the cluster waits for BeginInstances.
func (s *State) MayBeginInstances() bool {
	return s.Format() >= instancesFormat && s.Cluster.InstancesFrom == instancesPending
}
