package clusterstate

import (
	"maps"
	"slices"
	"strings"

	"github.com/quorate/quorate"
)

// Members returns the record of the cluster, and all its nodes in the order of their IDs.
// The caller must not change the record.
func (d *Dump) Members() (*Cluster, []quorate.NodeID) {
	return d.state.Cluster, slices.SortedFunc(maps.Keys(d.state.Nodes), func(a, b quorate.NodeID) int { return strings.Compare(a.String(), b.String()) })
}
