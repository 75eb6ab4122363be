package problems

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/cluster/links"
	"github.com/quorate/quorate/metasvc/metatest"
)

// overWire returns a report as another node receives it.
func overWire(t *testing.T, sent Report) (received Report) {
	t.Helper()
	b, err := json.Marshal(sent)
	require.NoError(t, err)
	require.NoError(t, json.Unmarshal(b, &received))
	return received
}

func TestProtocol45TheStatusNamesBrokenLinksBetweenNodesThatRun(t *testing.T) {
	n1, n2, n3 := metatest.Node("n1", 1), metatest.Node("n2", 1), metatest.Node("n3", 1)
	of := func(list ...links.Link) Report { return overWire(t, Report{Links: ReportLinks(nil, list)}) }
	link := func(from, to quorate.NodeID, fault links.Fault) links.Link {
		return links.Link{From: from, To: to, Fault: fault}
	}
	for name, c := range map[string]struct {
		reports map[quorate.NodeID]Report
		dead    bool // n3
		want    []string
	}{
		"one direction": {
			reports: map[quorate.NodeID]Report{n1: of(link(n1, n2, links.NoAnswer))},
			want:    []string{"link/n1/n2: n1's calls to n2 get no answer"},
		},
		"large packets of one direction": {
			reports: map[quorate.NodeID]Report{n1: of(link(n1, n2, links.LargeRequestsLost)), n2: of(link(n2, n1, links.LargeAnswersLost))},
			want:    []string{"link/n1/n2: n1's large requests do not reach n2", "link/n2/n1: n1's large answers do not reach n2"},
		},
		"a node that nobody can ask": {
			reports: map[quorate.NodeID]Report{n1: of(link(n1, n3, links.NoAnswer), link(n3, n2, links.RequestsSlow)), n2: of(link(n2, n3, links.Gone))},
			want:    []string{"links/n3: n3 has broken links: n1's calls to n3 get no answer, n2 cannot connect to n3 and n3's requests reach n2 at less than 2 Mbit/s"},
		},
		"a node's own report is newer than hearsay": {
			reports: map[quorate.NodeID]Report{n1: of(link(n3, n2, links.NoAnswer)), n3: {}},
		},
		"a node that has just died": {
			reports: map[quorate.NodeID]Report{n1: of(link(n1, n3, links.Gone)), n2: of(link(n2, n3, links.Gone))}, dead: true,
		},
	} {
		t.Run(name, func(t *testing.T) {
			p := picture(t)
			if p.Reports = c.reports; c.dead {
				beat := p.Beats[n3]
				beat.Received = p.Now.Add(-4 * time.Second)
				p.Beats[n3] = beat
			}
			found, _ := Find(p)
			var got []string
			for _, problem := range found {
				if strings.HasPrefix(problem.ID, "link") {
					got = append(got, problem.ID+": "+problem.What)
					require.NotEmpty(t, problem.Links)
				}
			}
			require.Equal(t, c.want, got)
		})
	}
}

func TestALinkInDoubtIsShownUnlessItsNodeIsKnownToBeSilent(t *testing.T) {
	p, n2 := picture(t), metatest.Node("n2", 1)
	p.Reports = map[quorate.NodeID]Report{metatest.Node("n1", 1): overWire(t, Report{Links: ReportLinks([]quorate.NodeID{n2}, nil)})}
	doubts := Doubted(p, nil)
	require.Len(t, doubts, 1)
	require.Equal(t, "A probe from n1 to n2 has failed", doubts[0].What)
	delete(p.Beats, n2)
	found, _ := Find(p)
	require.Empty(t, Doubted(p, found))
}
