package volume

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func TestOnlyTheUsersEntriesAreListed(t *testing.T) {
	dir := t.TempDir()
	users := []string{"found", "identity.tmp", "raft", "snapshot"}
	for _, name := range append([]string{"lost+found", ".snapshot", ".zfs", "#recycle", "aquota.user", "System Volume Information"}, users...) {
		if err := os.Mkdir(filepath.Join(dir, name), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	entries, err := ReadDir(dir)
	if err != nil || !slices.EqualFunc(entries, users, func(e os.DirEntry, name string) bool { return e.Name() == name }) {
		t.Errorf("got %v, %v; want %v", entries, err, users)
	}
}
