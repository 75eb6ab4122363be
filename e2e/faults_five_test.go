//go:build faults

package e2e

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// fiveNodeFaults lists faults of a cluster in which the sets and the metadata have different majorities.
func fiveNodeFaults() []fault {
	ofFive := func(form string, do func(*trial)) fault {
		return fault{"five nodes", form, func(r *trial) {
			r.growToFive()
			do(r)
			r.heal()
			r.shrinkToThree()
		}}
	}
	return []fault{
		ofFive("two are cut off, then three lose power", func(r *trial) {
			r.partition(false, "ac", "ad", "ae", "bc", "bd", "be")
			r.outage(3, r.cutPower)
		}),
		ofFive("two disks are lost", func(r *trial) { r.lose(r.archivedUntil(), shuffled(r.random, r.nodes)[:2]...) }),
		ofFive("three disks are lost", func(r *trial) { r.lose(r.archivedUntil(), shuffled(r.random, r.nodes)[:3]...) }),
	}
}

// growToFive adds two nodes. Each gets a replica of one of today's sets.
func (r *trial) growToFive() {
	if r.spares == nil {
		r.spares = newClusterOn(r.t, r.hosts, r.nodes[0].binary, faultSettings, 1, 2, 3, 4, 5).nodes[faultReplicas:]
		for _, s := range r.spares {
			r.equip(s)
		}
	}
	r.setNodes(slices.Concat(r.nodes, r.spares))
	r.start(r.spares...)
	r.await("the new nodes", r.allReady)
	for shard, s := range r.spares {
		from := r.nodes[r.random.IntN(faultReplicas)]
		r.await("a replica to move to "+s.name(), every(time.Second, func() error { return r.moveReplica(shard, from, s) }))
	}
	r.writeAndSeal(r.spares[0], r.warmDay())
	r.writeDay(r.spares[1], r.warmDay())
	r.awaitRedundancy(newOperator(r))
}

// setNodes changes the list of nodes, and the settings with which they start.
func (r *trial) setNodes(nodes []*server) {
	var peers []string
	for _, s := range nodes {
		peers = append(peers, s.peer)
	}
	r.nodes, r.join = nodes, strings.Join(peers, ",")
	for _, s := range nodes {
		s.setJoin(r.join)
	}
}

// moveReplica begins to move a replica of today, unless it has moved.
func (r *trial) moveReplica(shard int, from, to *server) error {
	sets, err := r.setsAt(from, time.Now())
	if err != nil {
		return err
	}
	replicas, err := r.voters()
	for _, l := range replicas {
		if l.Node == from.name() && slices.ContainsFunc(sets, func(set listedSet) bool { return set.Set == l.Set && set.Shard == shard }) {
			return r.ctl(from, "sets", "move", fmt.Sprint(l.Set), fmt.Sprint(l.Replica), to.name())
		}
	}
	return err
}

// shrinkToThree decommissions the added nodes, as docs/cluster.md says.
func (r *trial) shrinkToThree() {
	for _, step := range []string{"drain", "remove"} {
		for _, s := range r.spares {
			r.awaitCtl(r.nodes[0], "nodes", step, s.name())
		}
	}
	for _, s := range r.spares {
		s.kill(r.t)
	}
	r.empty(r.spares...)
	r.setNodes(r.nodes[:faultReplicas])
}
