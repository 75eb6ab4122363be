package problems

import (
	"slices"
	"time"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/metasvc"
)

// electionTakes is how long a set may seem to have no leader. Even when the lead is handed
// over, the heartbeat of the old leader may say so a second before that of the new one.
const electionTakes = 4 * time.Second

// Leaderless returns since when each open set has had no leader. It continues p.Leaderless,
// which is its result for the picture before.
func Leaderless(p Picture) map[quorate.ReplicaSetID]time.Time {
	// A new metadata leader starts without heartbeats. Until it has all, only a known problem goes on.
	heardAll := p.Beats != nil && p.Now.Sub(p.LeadingSince) >= silentAfter
	if !heardAll && !p.knows(WithoutLeader) {
		return nil
	}
	leads := make(map[quorate.ReplicaSetID]bool)
	for _, beat := range p.Beats {
		for _, s := range beat.Sets {
			if s.Leads && p.Now.Sub(beat.Received) < silentAfter {
				leads[s.Set] = true
			}
		}
	}
	since := make(map[quorate.ReplicaSetID]time.Time)
	for _, set := range p.Map.Sets() {
		switch at, known := p.Leaderless[set.ID]; {
		case !set.Writable() || leads[set.ID]:
		case known:
			since[set.ID] = at
		case heardAll:
			since[set.ID] = p.Now
		}
	}
	return since
}

// lacksLeader reports whether an open set has no leader, and will not have one in a moment.
func (f *finder) lacksLeader(set *metasvc.ReplicaSet, c copies) bool {
	since, leaderless := f.Leaderless[set.ID]
	return 2*c.running() <= len(set.Members) || leaderless && f.Now.Sub(since) >= electionTakes
}

func (f *finder) leaderless(sets []quorate.ReplicaSetID) {
	p := Problem{
		ID: WithoutLeader, Level: Broken, What: have(sets) + " no leader", Sets: sets, Nodes: f.silentOf(sets), Since: f.silentSince(sets),
		Effect: "Their samples are neither written nor read. Senders keep fresh samples and send them again.",
		Self:   "A leader is elected within seconds when a majority of a set's replicas answers.",
		Todo:   "Look at the network between their nodes, and whether their replicas are broken.", Command: describe(sets),
	}
	if len(p.Nodes) > 0 {
		p.Todo = "Start " + and(p.Nodes) + "."
	} else {
		p.Since = f.Leaderless[sets[0]]
	}
	f.add(p)
}

// metadata describes a metadata group without a leader. There are no heartbeats then, so
// the reports say which nodes are missing, and what that means for the samples.
func (p Picture) metadata() Problem {
	const waits = "New tenants, new buckets and all changes have to wait."
	var members []string
	for _, m := range p.Map.Cluster.Meta {
		members = append(members, m.Node.Name)
	}
	problem := Problem{
		ID: WithoutMetadata, Level: Broken, What: "The metadata have no leader that answers", Since: p.LostSince, Nodes: members,
		Effect: "Samples are written and read as long as the sets keep their leaders. " + waits,
		Self:   "A new leader is elected within seconds if a majority of " + and(members) + " runs.",
		Todo:   "Start those of these nodes that are down, and look at the network between them.", Command: "quorate ctl nodes list",
	}
	if problem.Since.IsZero() {
		problem.Since = p.Now
	}
	missing := p.Unheard()
	if len(missing) == 0 {
		return problem
	}
	verb := " do"
	if len(missing) == 1 {
		verb = " does"
	}
	problem.Nodes, problem.What = missing, and(missing)+verb+" not answer, and the metadata have no leader"
	problem.Todo = "Start " + and(missing) + ", or look at the network from " + p.Self.Name + " to there."
	if stuck := p.withoutMajority(); len(stuck) > 0 {
		problem.Sets = stuck
		problem.Effect = "Writes and queries fail: " + setsHave(len(stuck)) + " no majority. Senders keep fresh samples and send them again. " + waits
	}
	return problem
}

// withoutMajority returns the open sets of whose nodes at most half have sent a report.
func (p Picture) withoutMajority() (sets []quorate.ReplicaSetID) {
	for _, set := range p.Map.Sets() {
		answering := slices.DeleteFunc(slices.Clone(set.Members), func(m metasvc.Member) bool {
			_, told := p.Reports[m.Node]
			return !told
		})
		if set.Writable() && 2*len(answering) <= len(set.Members) {
			sets = append(sets, set.ID)
		}
	}
	return sets
}
