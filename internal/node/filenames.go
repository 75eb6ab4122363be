package node

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"

	"github.com/quorate/quorate/internal/base/durable"
)

// Directories in the data directory, beside those of internal/cluster/lifecycle. Names consist
// of numbers only, never of a tenant's name.
const (
	raftDirName = "raft" // owned by raftset
	metaDirName = "meta" // owned by metasvc: the copy of the map
)

// openDir locks the data directory, and reads its identity or creates one.
func openDir(dir, name string) (*dirLock, identity, error) {
	if _, err := os.Stat(dir); errors.Is(err, fs.ErrNotExist) && strings.IndexAny(dir, "~$") == 0 {
		// Shells do not expand ~ in --data.dir=~/x. The server would create a directory
		// with that name wherever it starts.
		return nil, identity{}, fmt.Errorf("data directory %s is new, and neither ~ nor variables are expanded: write the whole path, or ./%s if that is its name", dir, dir)
	}
	if err := durable.MkdirAll(dir); err != nil {
		return nil, identity{}, fmt.Errorf("data directory: %w", err)
	}
	lock, err := lockDir(dir)
	if err != nil {
		return nil, identity{}, err
	}
	id, err := openIdentity(dir, name)
	return lock, id, err
}
