package salvage

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/identity"
	"github.com/quorate/quorate/metasvc"
)

// Home is the data directory in which a replica lies.
type Home struct {
	Cluster quorate.ClusterID
	Node    quorate.NodeID
	// Metadata are the node's copy of the map, or nil if it has none.
	Metadata *metasvc.Dump
}

// HomeDir returns the data directory in which a replica lies, or "" if there is none.
func (r Replica) HomeDir() string {
	dir := r.Path()
	if !isDir(dir) {
		dir = filepath.Dir(dir)
	}
	if filepath.Base(dir) == setsName { // of an entry
		dir = filepath.Dir(dir)
	}
	dir = filepath.Dir(filepath.Dir(dir))
	if _, err := os.Stat(filepath.Join(dir, identity.FileName)); err != nil {
		return ""
	}
	return dir
}

// ReadHome reads who owns a data directory, and its copy of the map. The Home has what could be
// read also if there is an error.
func ReadHome(dir string) (Home, error) {
	id, _, err := identity.Read(dir)
	if err != nil {
		return Home{}, err
	}
	h := Home{Cluster: id.Cluster, Node: id.Node}
	path := filepath.Join(dir, metaName, metasvc.MapFile)
	data, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return h, nil
	}
	if err != nil {
		return h, err
	}
	dump, err := metasvc.DumpOfMapFile(data, time.Time{})
	if err != nil {
		return h, fmt.Errorf("%s: %w", path, err)
	}
	if dump.Cluster != h.Cluster {
		return h, fmt.Errorf("%s is of cluster %s, and the directory of cluster %s", path, dump.Cluster, h.Cluster)
	}
	h.Metadata = dump
	return h, nil
}
