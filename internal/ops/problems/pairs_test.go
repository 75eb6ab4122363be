package problems

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/metasvc/clusterstate"
	"github.com/quorate/quorate/metasvc/metatest"
)

func TestHAWarningsOfAllNodesAreOneProblemOfTheirTenant(t *testing.T) {
	p := pictureOf(clusterstate.MapOf(metatest.RichState(t).Snapshot()), picture(t).Now)
	warns := func(why string) Report {
		return overWire(t, Report{Pairs: map[quorate.TenantID]PairWarning{1: {Tenant: "acme", Why: why}}})
	}
	p.Self, p.Reports = node("n1"), map[quorate.NodeID]Report{node("n1"): warns("a label is missing"), node("n2"): warns("targets differ")}
	found, _ := Find(p)
	found = slices.DeleteFunc(found, func(p Problem) bool { return p.ID != pairsPrefix+"1" })
	require.Len(t, found, 1)
	require.Contains(t, found[0].Effect, "a label is missing")
	require.Contains(t, found[0].Effect, "targets differ")
}
