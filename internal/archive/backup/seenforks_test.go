package backup

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/archive"
	"github.com/quorate/quorate/metasvc/clusterstate"
)

func TestProtocol43AForkIsNamedUntilAPointHasEveryWriteFromBeforeItsEnd(t *testing.T) {
	type round struct {
		// through is before start if a shard is behind.
		start, through int64
		// before and after say whether the metadata have the fork before and after the uploads.
		before, after bool
		unwritten     bool
		named         bool
	}
	kept := round{start: 100, through: 100, before: true, after: true, named: true}
	for name, rounds := range map[string][]round{
		"a complete point":                 {kept, {start: 200, through: 200}, {start: 300, through: 0}},
		"an end during the round":          {{start: 100, through: 100, before: true, named: true}, {start: 200, through: 200}},
		"a fork that the round finds":      {{start: 100, through: 100, after: true, named: true}, {start: 200, through: 100, named: true}},
		"points that are always behind":    {kept, {start: 200, through: 100, named: true}, {start: 300, through: 200}},
		"a complete point that is lost":    {kept, {start: 200, through: 200, unwritten: true}, {start: 300, through: 100, named: true}},
		"an old tail and a clock set back": {kept, {start: 50, through: 1, named: true}, {start: 150, through: 100, named: true}},
		"uploads and a clock set back":     {kept, {start: 50, through: 50}},
		"a fork that is found again": {
			kept,
			{start: 200, through: 100, after: true, named: true},
			{start: 300, through: 200, named: true},
		},
	} {
		t.Run(name, func(t *testing.T) {
			history := func(hasFork bool) (h clusterstate.History) {
				if hasFork {
					h.Forks = []clusterstate.Fork{{Point: clusterstate.PointID{Number: 7}}}
				}
				return h
			}
			var forks seenForks
			for i, r := range rounds {
				before := history(r.before)
				forks.beginRound(&before, r.start)
				cluster := &clusterstate.Cluster{History: history(r.after)}
				p := &archive.Point{Contents: archive.Contents{Start: r.start}, State: &clusterstate.State{Cluster: cluster}}
				if r.through < r.start {
					p.Behind = []archive.Lag{{Time: r.through}}
				}
				require.Equal(t, r.named && !r.after, forks.nameIn(p), "round %d", i)
				require.Equal(t, history(r.named), cluster.History, "round %d", i)
				if !r.unwritten {
					forks.forgetStored(p)
				}
			}
		})
	}
}
