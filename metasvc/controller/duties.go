package controller

import (
	"cmp"
	"slices"
	"time"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/metasvc/clusterstate"
)

const (
	// maxAssigned is the maximum number of duties in one command.
	maxAssigned = 1000
	// evenWithin is the difference between the numbers of duties on two nodes that causes
	// none to move. A move may cost one evaluation of a rule group.
	evenWithin = 2
)

// duty is a rule group or a forwarder: its number, the node that has it, and the index of its
// last release.
type duty struct {
	id       uint64
	node     quorate.NodeID
	released uint64
}

// planDuties returns what has to change so that the duties of one kind are done, and a word
// for it. It releases the duties of nodes that have lost their map lease, that are leaving or impaired, or
// that have more than others. It assigns a released duty when every node knows of the release,
// so that two nodes never do it.
func (v view) planDuties(all []duty) (why string, changes []duty) {
	nodes := v.workers()
	if len(all) == 0 || len(nodes) == 0 {
		return "", nil
	}
	count := make(map[quorate.NodeID]int, len(nodes))
	for _, id := range nodes {
		count[id] = 0
	}
	var free, released []duty
	known, waiting := v.knownEverywhere(), false
	for _, d := range all {
		_, well := count[d.node]
		switch {
		case well:
			count[d.node]++
		case d.node != quorate.NodeID{}:
			released = append(released, duty{id: d.id})
		case d.released <= known:
			free = append(free, duty{id: d.id})
		default:
			waiting = true
		}
	}
	fewest := func(a, b quorate.NodeID) int { return cmp.Compare(count[a], count[b]) }
	for i := range free {
		free[i].node = slices.MinFunc(nodes, fewest)
		count[free[i].node]++
	}
	why, changes = "assign", free
	switch most, least := slices.MaxFunc(nodes, fewest), slices.MinFunc(nodes, fewest); {
	case len(released) > 0:
		why, changes = "release", released
	case len(free) == 0 && !waiting && count[most]-count[least] > evenWithin:
		why, changes = "release", firstOn(all, most, (count[most]-count[least])/2)
	}
	return why, changes[:min(len(changes), maxAssigned)]
}

// workers returns the nodes that may have duties, in the order of their admission: those that
// have a map lease, as far as is known, and stay in the cluster. Impaired nodes are among them only
// if there are no others (PROTOCOL 49).
func (v view) workers() []quorate.NodeID {
	var fit, impaired []quorate.NodeID
	for _, n := range v.state.NodesByNumber() {
		switch {
		case n.State != clusterstate.NodeActive || v.silence(n.ID) > clusterstate.MapLease || v.stale(n.ID):
		case v.isImpaired(n.ID):
			impaired = append(impaired, n.ID)
		default:
			fit = append(fit, n.ID)
		}
	}
	if len(fit) == 0 {
		return impaired
	}
	return fit
}

func (v view) isImpaired(node quorate.NodeID) bool { return v.impaired != nil && v.impaired(node) }

// nextLapse returns how long it takes until a worker has lost its map lease, if no heartbeat
// arrives until then. It is at most passEvery. The worker's duties are released at that time,
// which no change of the metadata announces.
func (v view) nextLapse() time.Duration {
	next := passEvery
	for _, id := range v.workers() {
		next = min(next, clusterstate.MapLease-v.silence(id)+time.Millisecond)
	}
	return next
}

// firstOn returns releases of the first duties of a node.
func firstOn(all []duty, node quorate.NodeID, number int) (list []duty) {
	for _, d := range all {
		if d.node == node && len(list) < number {
			list = append(list, duty{id: d.id})
		}
	}
	return list
}
