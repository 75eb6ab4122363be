package volume

import (
	"io/fs"
	"os"
	"slices"
	"strings"
)

// Owns reports whether the entry with a name belongs to the volume, not to its user. That
// includes all hidden names (.snapshot, .zfs, .Trash-0, .DS_Store, .nfs0001). Quorate
// creates none of these.
func Owns(name string) bool {
	switch name {
	case "lost+found", // ext4, XFS
		"aquota.user", "aquota.group", "quota.user", "quota.group", // disk quotas
		"~snapshot", "#snapshot", "#recycle", "@eaDir", "@Recycle", "@Recently-Snapshot", // file servers
		"System Volume Information", "$RECYCLE.BIN": // disks that Windows has mounted
		return true
	}
	return strings.HasPrefix(name, ".")
}

// ReadDir is os.ReadDir without the entries that the volume owns.
func ReadDir(dir string) ([]fs.DirEntry, error) {
	entries, err := os.ReadDir(dir)
	return slices.DeleteFunc(entries, func(e fs.DirEntry) bool { return Owns(e.Name()) }), err
}
