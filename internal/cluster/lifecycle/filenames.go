package lifecycle

import (
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/datadir/salvage"
)

// setID abbreviates the key type of this package's maps.
type setID = quorate.ReplicaSetID

// Directories in the data directory. Names in them consist of numbers only, never of a
// tenant's name.
const (
	// SetsDir has a directory for the blocks of each replica.
	SetsDir = "sets"
	// TrashDir has the files that replicas gave up, until the trash is emptied.
	TrashDir = "trash"

	// SalvageDir has the files of replicas that were given up and may have samples that
	// no other has. Only an operator empties it.
	SalvageDir = salvage.KeptDir

	// findingsFile has the known damage of the replicas.
	findingsFile = "findings"

	// trashedSets is the part of a trash entry that came from SetsDir.
	trashedSets = "sets"
	// trashedLog is the part that has the log.
	trashedLog = "raft"
	// replacedFile in a trash entry says that a sealed file has exactly the entry's samples.
	replacedFile = "replaced"
	// dismissedFile in SalvageDir has a line for each tenant without a record whose samples are
	// no longer reported.
	dismissedFile = "dismissed-tenants"
	// damagedSuffix ends the name of a canonical file that does not match its hash and
	// can be rebuilt.
	damagedSuffix = ".damaged"
)

// setDir returns the directory of a replica's shard.
func setDir(dataDir string, set setID, replica quorate.ReplicaID) string {
	return filepath.Join(dataDir, SetsDir, fmt.Sprintf("%d-%d", set, replica))
}

// keptDir returns the directory for the files of a replica that are kept for salvage. It is
// laid out like an entry of the trash.
func keptDir(dataDir string, set setID, replica quorate.ReplicaID) string {
	return filepath.Join(dataDir, SalvageDir, fmt.Sprintf("%d-%d", set, replica))
}

// trashName returns the name of a trash entry. The count distinguishes entries that one
// replica made in the same millisecond.
func trashName(ms int64, set setID, replica quorate.ReplicaID, count int) string {
	name := fmt.Sprintf("%d-set-%d-%d", ms, set, replica)
	if count > 0 {
		name += fmt.Sprintf(".%d", count)
	}
	return name
}

// parseTrashName returns when a trash entry was made, and of which replica. ok is false for
// names of another form, which do not belong to the trash.
func parseTrashName(name string) (e trashEntry, ok bool) {
	digits, rest, found := strings.Cut(name, "-set-")
	ms, err := strconv.ParseInt(digits, 10, 64)
	if !found || err != nil || ms < 0 {
		return e, false
	}
	count := 0
	rest, number, counted := strings.Cut(rest, ".")
	if counted {
		if count, err = strconv.Atoi(number); err != nil || count < 1 {
			return e, false
		}
	}
	e = trashEntry{name: name, made: time.UnixMilli(ms)}
	if n, err := fmt.Sscanf(rest, "%d-%d", &e.set, &e.replica); err != nil || n != 2 {
		return e, false
	}
	return e, trashName(ms, e.set, e.replica, count) == name
}
