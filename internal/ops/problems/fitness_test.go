package problems

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/cluster/fitness"
	"github.com/quorate/quorate/metasvc/metatest"
)

func TestProtocol49TheStatusNamesAnImpairedNodeAndTheCause(t *testing.T) {
	for cause, want := range map[fitness.Cause]string{
		fitness.SlowDisk:  "The disk of n3 is slow",
		fitness.Stalls:    "n3 stalls or is short of CPU",
		fitness.CrashLoop: "n3 keeps crashing",
		99:                "n3 is impaired",
	} {
		t.Run(cause.String(), func(t *testing.T) {
			p := picture(t)
			p.Reports = map[quorate.NodeID]Report{p.Self: {Impaired: map[string]fitness.Verdict{metatest.Node("n3", 1).String(): {Cause: cause}}}}
			found, _ := Find(p)
			found = slices.DeleteFunc(found, func(p Problem) bool { return !strings.HasPrefix(p.ID, "impaired/") })
			require.Len(t, found, 1)
			require.Equal(t, want, found[0].What)
			require.Equal(t, []string{"n3"}, found[0].Nodes)

			p.Beats = nil
			withoutMetadata, _ := Find(p)
			require.Contains(t, withoutMetadata, found[0])
		})
	}
}
