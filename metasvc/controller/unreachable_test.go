package controller

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/metasvc/metatest"
)

func (s *simulation) hasReplicas(name string) bool {
	v := s.controller.view(s.Machine.Snapshot(), s.now, s.controller.tenureNow())
	return v.placement().HasReplicas(metatest.Node(name, 1))
}

func TestNodesThatCannotBeCalledGetNothing(t *testing.T) {
	s := newSimulation(t, "abc", nil).start()
	s.firewalled = map[string]bool{"n4": true, "n5": true}
	s.add("ab")
	s.requireRest(time.Hour)
	s.requireRest(metatest.Day) // a new bucket is planned
	require.False(t, s.hasReplicas("n4") || s.hasReplicas("n5"))

	s.firewalled = nil
	s.run(time.Hour, 2*time.Minute)
	s.requireShared()
	require.Len(t, s.group.voters, 5)
}

func TestANodeThatCannotBeCalledKeepsItsReplicas(t *testing.T) {
	s := newSimulation(t, "abca", nil).start()
	s.firewalled = map[string]bool{"n3": true}
	s.requireRest(time.Hour)
	require.True(t, s.hasReplicas("n3"))
}
