package node

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/testing/testserver"
	"github.com/quorate/quorate/internal/testing/testwait"
)

func TestANewDayOpensWhileOneOfThreeNodesDrains(t *testing.T) {
	t.Parallel()
	testserver.Allow503(t)
	s := newSite(t, 1)
	nodes := s.start(s.settings(3)...)
	asked, draining := nodes[0], nodes[2].member.identity.Node
	testwait.For(t, "the newest format", func() bool { return asked.meta.Client.Map().Format() == quorate.NewestFormat })
	asked.client().Operate(t, http.MethodPost, "nodes/drain?node="+draining.Name, nil)

	before := asked.meta.Client.Map()
	write(t, asked, "acme", s.clock.Now().Add(-5*day), "api")
	require.Len(t, exported(t, asked, "acme"), 1)
	testwait.For(t, "the draining node to form a replica of the new day", func() bool {
		for set := range asked.meta.Client.Map().SetsOn(draining) {
			if member, _ := set.MemberOn(draining); before.Set(set.ID) == nil && set.HasFormed(member.Replica) {
				return true
			}
		}
		return false
	})
}
