package verify

import (
	"fmt"

	"github.com/quorate/quorate"
)

// The files of a data directory. internal/node, internal/cluster/lifecycle and raftset own the
// directory and define these names. A test compares them with the directory of a
// running node.
const (
	lockName  = "lock"
	raftName  = "raft"
	setsName  = "sets"
	metaName  = "meta"
	trashName = "trash"
	// quarantineSuffix ends the name of a quarantined directory below raftName.
	quarantineSuffix = ".quarantined"
)

// replicaKey identifies a replica; its directories are named <set>-<replica>.
type replicaKey struct {
	set     quorate.ReplicaSetID
	replica quorate.ReplicaID
}

func (k replicaKey) String() string { return fmt.Sprintf("%d-%d", k.set, k.replica) }

func parseReplicaKey(name string) (k replicaKey, ok bool) {
	n, err := fmt.Sscanf(name, "%d-%d", &k.set, &k.replica)
	return k, err == nil && n == 2 && k.String() == name
}
