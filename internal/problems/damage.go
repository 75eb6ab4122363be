package problems

import (
	"fmt"
	"slices"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/metasvc"
)

// copies sorts the replicas of a set by their state. Each list has the members' nodes.
type copies struct {
	whole []quorate.NodeID
	// silent are on nodes that do not answer.
	silent []quorate.NodeID
	// damaged still run, but a file of theirs cannot be read. broken do not run.
	damaged, broken []quorate.NodeID
}

// running returns how many replicas can vote.
func (c copies) running() int { return len(c.whole) + len(c.damaged) }

// replicaOn names the replica of a set on a node.
type replicaOn struct {
	set  quorate.ReplicaSetID
	node quorate.NodeID
}

// brokenReplicas returns why replicas do not run, as the heartbeats say.
func (f *finder) brokenReplicas() map[replicaOn]string {
	broken := make(map[replicaOn]string)
	for node, beat := range f.Beats {
		for _, s := range beat.Sets {
			if s.Broken {
				broken[replicaOn{s.Set, node}] = s.Why
			}
		}
	}
	return broken
}

func (f *finder) copiesOf(set *metasvc.ReplicaSet) (c copies) {
	for _, m := range set.Members {
		_, silent := f.silent[m.Node]
		_, broken := f.broken[replicaOn{set.ID, m.Node}]
		_, damaged := f.Reports[m.Node].Damaged[set.ID]
		switch {
		case silent:
			c.silent = append(c.silent, m.Node)
		case broken:
			c.broken = append(c.broken, m.Node)
		case damaged:
			c.damaged = append(c.damaged, m.Node)
		default:
			c.whole = append(c.whole, m.Node)
		}
	}
	return c
}

// reason says why a replica is broken or damaged.
func (f *finder) reason(set quorate.ReplicaSetID, node quorate.NodeID) string {
	if why, broken := f.broken[replicaOn{set, node}]; broken {
		return why
	}
	return f.Reports[node].Damaged[set]
}

// damage collects the sets with replicas that are broken or damaged. A bad disk has
// hundreds, which are one problem.
type damage struct {
	// mending has, for each node, the sets whose replica there can be copied from another.
	mending map[quorate.NodeID][]quorate.ReplicaSetID
	// waiting are sets that have other replicas only on nodes that do not answer.
	waiting []quorate.ReplicaSetID
	// lost are sets without a whole replica, and lostOn the nodes of the first one.
	lost   []quorate.ReplicaSetID
	lostOn []quorate.NodeID
}

func (d *damage) note(set quorate.ReplicaSetID, c copies) {
	bad := slices.Concat(c.broken, c.damaged)
	switch {
	case len(bad) == 0:
	case len(c.whole) > 0:
		if d.mending == nil {
			d.mending = make(map[quorate.NodeID][]quorate.ReplicaSetID)
		}
		for _, node := range bad {
			d.mending[node] = append(d.mending[node], set)
		}
	case len(c.silent) > 0:
		d.waiting = append(d.waiting, set)
	default:
		if d.lost = append(d.lost, set); len(d.lost) == 1 {
			d.lostOn = bad
		}
	}
}

func (f *finder) damage(d damage) {
	const fail = "Queries that read the damaged samples fail."
	for node, sets := range d.mending {
		what := fmt.Sprintf("The copy of set %d on %s is damaged", sets[0], node.Name)
		if len(sets) > 1 {
			what = fmt.Sprintf("%d copies on %s are damaged", len(sets), node.Name)
		}
		f.add(Problem{
			ID: "damage/" + node.String(), Level: Mending, What: what, Sets: sets, Nodes: []string{node.Name},
			Effect: "No sample is lost. Another node has a whole copy.",
			Self:   "A new copy is made from that one. The node says: " + f.reason(sets[0], node),
			Todo:   "Nothing. If it happens again on this node, replace its disk.", Command: describe(sets),
		})
	}
	if len(d.waiting) > 0 {
		silent := f.silentOf(d.waiting)
		f.add(Problem{
			ID: "damage/waiting", Level: Broken, What: have(d.waiting) + " no whole copy that answers", Sets: d.waiting, Nodes: silent,
			Effect: fail, Self: "The damaged copies are replaced when a node with a whole one is back.",
			Todo: "Start " + and(silent) + ".", Command: describe(d.waiting),
		})
	}
	if len(d.lost) > 0 {
		f.add(Problem{
			ID: "damage/lost", Level: Broken, What: have(d.lost) + " no whole copy", Sets: d.lost, Nodes: namesOf(d.lostOn),
			Effect:  fail + " " + d.lostOn[0].Name + " says: " + f.reason(d.lost[0], d.lostOn[0]),
			Todo:    "Keep the damaged files, and check the disk. The file of a sealed set never changes: stop the node, put the file back from a backup, and start the node.",
			Command: describe(d.lost),
		})
	}
}

func namesOf(nodes []quorate.NodeID) []string {
	names := make([]string, len(nodes))
	for i, node := range nodes {
		names[i] = node.Name
	}
	return names
}
