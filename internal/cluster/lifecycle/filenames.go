package lifecycle

import (
	"fmt"
	"path/filepath"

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
