package controller

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/metasvc/clusterstate"
	"github.com/quorate/quorate/metasvc/metatest"
)

// lightCluster returns a cluster at rest that has a replica of everything on each node, and a GiB a day.
func lightCluster(t *testing.T, zones string) *simulation {
	s := newSimulation(t, zones, func(p *clusterstate.PolicySpec) { p.Replicas = len(zones) })
	s.bytesPerDay = gib
	return s.start()
}

// shardsAhead returns the number of sets now, and at this time of the next two days.
func (s *simulation) shardsAhead() (shards []int) {
	for day := range 3 {
		shards = append(shards, len(s.setsAt(s.now.AddDate(0, 0, day))))
	}
	return shards
}

func (s *simulation) shardsOnDemand() (shards int) {
	s.Machine.Read(func(state *clusterstate.State) {
		plan, err := PlanOnDemand(state, state.PolicyNamed(clusterstate.DefaultPolicyName), s.now.AddDate(0, 0, -20).UnixMilli(), s.now)
		require.NoError(s.t, err)
		shards = len(plan.Placement)
	})
	return shards
}

func TestProtocol11ShardsFollowTheLoad(t *testing.T) {
	loads := map[string]func(s *simulation, weight float64){
		"series": func(s *simulation, weight float64) { s.series = int64(weight * 2e6) },
		"seal":   func(s *simulation, weight float64) { s.seal = int64(weight * simMemory / 10) },
	}
	for zones, divided := range map[string]int{"a": 2, "abc": 3} {
		for name, load := range loads {
			t.Run(zones+"/"+name, func(t *testing.T) {
				s := lightCluster(t, zones)
				load(s, 0.9)
				s.requireRest(2 * metatest.Day)
				require.Equal(t, []int{1, 1, 1}, s.shardsAhead())
				require.Equal(t, 1, s.shardsOnDemand())

				load(s, 1.1)
				s.run(20*time.Minute, time.Minute)
				require.Equal(t, []int{1, divided, divided}, s.shardsAhead())
				require.Equal(t, divided, s.shardsOnDemand())
				require.Equal(t, cost{replans: 2}, s.takeCost())

				load(s, 2.1)
				s.run(15*time.Minute, time.Minute)
				require.Equal(t, []int{divided, divided, divided}, s.shardsAhead())
				require.Equal(t, cost{cuts: 1}, s.takeCost())
				s.requireShared()
				s.requireRest(3 * metatest.Day)
				require.Equal(t, []int{divided, divided, divided}, s.shardsAhead())

				load(s, 0.1)
				s.requireRest(3 * metatest.Day)
				require.Equal(t, []int{1, 1, 1}, s.shardsAhead())
			})
		}
	}
}

func TestProtocol13ANodeThatIsShortOfMemoryGetsNoMoreShardsByACut(t *testing.T) {
	s := lightCluster(t, "abc")
	s.run(3*time.Hour, 30*time.Minute)
	s.seal = simMemory * 85 / 100
	s.run(time.Hour, time.Minute)
	require.Zero(t, s.takeCost().cuts)
	s.seal = simMemory * 30 / 100
	s.run(15*time.Minute, time.Minute)
	require.Equal(t, 1, s.takeCost().cuts)
}

func TestProtocol13OnlyALightBucketIsCutLateInTheEvening(t *testing.T) {
	for series, cuts := range map[int64]int{1e5: 1, 1.9e6: 0} {
		s := lightCluster(t, "abc")
		s.series = series
		s.run(s.now.Truncate(metatest.Day).Add(47*time.Hour).Sub(s.now), 30*time.Minute)
		s.add("a")
		s.run(15*time.Minute, time.Minute)
		require.Equal(t, cuts, s.takeCost().cuts, "with %d series", series)
	}
}

func TestADayThatBecomesHeavyOnlyInTheEveningIsNeverCut(t *testing.T) {
	s := lightCluster(t, "abc")
	s.bytesPerDay = 9 * gib
	s.run(10*metatest.Day, 30*time.Minute)
	require.Zero(t, s.takeCost().cuts)
	require.Equal(t, []int{3, 3, 3}, s.shardsAhead())
}

func TestAnImportGetsMoreShardsAfterItsFirstHeavyDay(t *testing.T) {
	s := lightCluster(t, "abc")
	var plan clusterstate.PlanBucket
	s.Machine.Read(func(state *clusterstate.State) {
		var err error
		plan, err = PlanOnDemand(state, state.PolicyNamed(clusterstate.DefaultPolicyName), s.now.AddDate(0, 0, -21).UnixMilli(), s.now)
		require.NoError(t, err)
	})
	s.apply(plan)
	s.bytesPerDay = 9 * gib
	s.run(20*time.Minute, time.Minute)
	require.Equal(t, 3, s.shardsOnDemand())
	require.Equal(t, []int{1, 1, 1}, s.shardsAhead())
}

func TestALightClusterWithMoreNodesThanReplicasUsesThemAll(t *testing.T) {
	s := lightCluster(t, "abc")
	s.add("a")
	s.run(50*time.Second, 10*time.Second)
	require.Zero(t, s.takeCost(), "more nodes may be about to join")
	s.add("bc")
	s.run(15*time.Minute, 10*time.Second)
	require.Equal(t, []int{6, 6, 6}, s.shardsAhead())
	s.requireShared()
	require.Equal(t, 1, s.takeCost().cuts)
}

func TestTheOnlySetIsNotLedByTheMetadataLeader(t *testing.T) {
	s := lightCluster(t, "abc")
	for day := range 3 {
		require.NotEqual(t, "n1", s.setsAt(s.now.AddDate(0, 0, day))[0].Members[0].Node.Name)
	}
}
