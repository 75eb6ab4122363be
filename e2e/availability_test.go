package e2e

import (
	"slices"
	"testing"
	"time"
)

// probeResult is how a node has met one request.
type probeResult uint8

const (
	served  probeResult = iota
	failed              // while the node said that it was ready, before and after the request
	unready             // the node said that it was not ready, or said nothing
)

// probed is one probe: a request to a node during a fault.
type probed struct {
	period
	result probeResult
	reason string // why it was not served
}

// timeline is the probes of one kind that a node got, one after the other.
type timeline []probed

// longestGap is the longest time from a probe's start until one was served. A gap that never ends
// counts until the node stopped being ready for good, since a load balancer passes it by then.
func (l timeline) longestGap() (longest time.Duration) {
	for len(l) > 1 && l[len(l)-1].result == unready && l[len(l)-2].result == unready {
		l = l[:len(l)-1]
	}
	var since time.Time
	for i, p := range l {
		if i == 0 || l[i-1].result == served {
			since = p.from
		}
		longest = max(longest, p.to.Sub(since))
	}
	return longest
}

// lastFailure returns the last failed probe. Its period ends when the next probe was served.
func (l timeline) lastFailure() (p probed, found bool) {
	for i, p := range slices.Backward(l) {
		if p.result == failed {
			if i+1 < len(l) && l[i+1].result == served {
				p.to = l[i+1].to
			}
			return p, true
		}
	}
	return probed{}, false
}

// unreadyAfter tells whether the node was not ready at some moment after a time.
func (l timeline) unreadyAfter(after time.Time) bool {
	return slices.ContainsFunc(l, func(p probed) bool { return p.result == unready && p.to.After(after) })
}

// failsThroughout tells whether all probes failed from the start of a period to its end.
func (l timeline) failsThroughout(during period) bool {
	var since time.Time
	for i, p := range l {
		if i == 0 || l[i-1].result != failed {
			since = p.from
		}
		if p.result == failed && !since.After(during.from) && !p.to.Before(during.to) {
			return true
		}
	}
	return false
}

// network tells which nodes, by name, reach each other in both directions.
type network struct {
	nodes  []string // those that run
	broken [][2]string
}

// connected returns the groups of nodes that all reach each other, and to which no node can be added
// (the maximal cliques). It tries all subsets, which is fine for ten nodes.
func (n network) connected() (groups [][]string) {
	fits := func(group []string, node string) bool {
		return !slices.Contains(group, node) && !slices.ContainsFunc(group, func(other string) bool {
			return slices.Contains(n.broken, [2]string{node, other}) || slices.Contains(n.broken, [2]string{other, node})
		})
	}
	all := [][]string{nil}
	for _, node := range n.nodes {
		for _, group := range all {
			if fits(group, node) {
				all = append(all, append(slices.Clone(group), node))
			}
		}
	}
	return slices.DeleteFunc(all, func(group []string) bool {
		return slices.ContainsFunc(n.nodes, func(node string) bool { return fits(group, node) })
	})
}

// majorities returns the connected groups that have a majority of each of some lists of members.
func (n network) majorities(memberLists ...[]string) [][]string {
	return slices.DeleteFunc(n.connected(), func(group []string) bool {
		return slices.ContainsFunc(memberLists, func(members []string) bool {
			inside := slices.DeleteFunc(slices.Clone(members), func(m string) bool { return !slices.Contains(group, m) })
			return 2*len(inside) <= len(members)
		})
	})
}

// The promise of availability is checked by timelines, so they must see each way to break it.
func TestATimelineMeasuresGapsAndFailures(t *testing.T) {
	second := func(n int) time.Time { return time.Unix(int64(1000+n), 0) }
	for _, c := range []struct {
		probes string // one a second: served, failed or unready
		// gap and failsUntil are in seconds; 0 is no failure.
		gap, failsUntil       int
		unreadyAfter3, fails3 bool // fails3: from second 1 to second 4
	}{
		{probes: "sssss", gap: 1},
		{probes: "ffsss", gap: 3, failsUntil: 3},
		{probes: "sfffs", gap: 4, failsUntil: 5, fails3: true},
		{probes: "ffsfs", gap: 3, failsUntil: 5},
		{probes: "fffff", gap: 5, failsUntil: 5, fails3: true},
		{probes: "fuuuu", gap: 2, failsUntil: 1, unreadyAfter3: true},
		{probes: "uuuss", gap: 4},
		{probes: "ffuff", gap: 5, failsUntil: 5},
	} {
		var l timeline
		for i, letter := range c.probes {
			l = append(l, probed{period: period{second(i), second(i + 1)}, result: map[rune]probeResult{'s': served, 'f': failed, 'u': unready}[letter]})
		}
		if got := l.longestGap(); got != time.Duration(c.gap)*time.Second {
			t.Errorf("%s: the longest gap is %v, want %d s", c.probes, got, c.gap)
		}
		if p, found := l.lastFailure(); found != (c.failsUntil > 0) || found && !p.to.Equal(second(c.failsUntil)) {
			t.Errorf("%s: the last failure is %+v, want one until second %d", c.probes, p, c.failsUntil)
		}
		if got := l.unreadyAfter(second(3)); got != c.unreadyAfter3 {
			t.Errorf("%s: not ready after second 3: %t", c.probes, got)
		}
		if got := l.failsThroughout(period{second(1), second(4)}); got != c.fails3 {
			t.Errorf("%s: fails from second 1 to 4: %t", c.probes, got)
		}
	}
}

func TestANetworkFindsItsConnectedMajorities(t *testing.T) {
	abc := []string{"a", "b", "c"}
	for name, c := range map[string]struct {
		network
		want [][]string
	}{
		"no fault":            {network{abc, nil}, [][]string{abc}},
		"one direction":       {network{abc, [][2]string{{"c", "a"}}}, [][]string{{"a", "b"}, {"b", "c"}}},
		"a ring":              {network{abc, [][2]string{{"a", "b"}, {"b", "c"}, {"c", "a"}}}, nil},
		"one down, one cut":   {network{abc[:2], [][2]string{{"a", "b"}}}, nil},
		"a node without sets": {network{[]string{"a", "b", "d"}, [][2]string{{"d", "a"}}}, [][]string{{"a", "b"}}},
	} {
		if got := c.majorities(abc); !slices.EqualFunc(got, c.want, slices.Equal) {
			t.Errorf("%s: the majorities are %v, want %v", name, got, c.want)
		}
	}
}
