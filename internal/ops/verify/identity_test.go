package verify

import (
	"bytes"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/quorate/quorate/internal/datadir/identity"
)

// Older versions wrote no checksum. The rest of the directory exposes their damage.
func TestEveryBitOfAnIdentityWithoutAChecksumIsChecked(t *testing.T) {
	t.Parallel()
	r := startNode(t)
	r.close(t)
	path := filepath.Join(r.dir, identity.FileName)
	summed, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	whole := regexp.MustCompile(`,\n  "crc32c": "\w+"`).ReplaceAll(summed, nil)
	put := func(content []byte) {
		t.Helper()
		if err := os.WriteFile(path, content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for bit := range 8 * len(whole) {
		damaged := bytes.Clone(whole)
		damaged[bit/8] ^= 1 << (bit % 8)
		put(damaged)
		if _, _, err := identity.Read(r.dir); err == nil {
			t.Fatalf("accepted with bit %d changed:\n%s", bit, damaged)
		}
	}
	put(bytes.Replace(whole, []byte("meta_replica"), []byte("meta_reqlica"), 1))
	if report := check1(t, r.dir); len(report.Problems) != 1 || report.Problems[0].File != identity.FileName {
		t.Errorf("the problems are %v", report.Problems)
	}
	put(whole)
	if report := check1(t, r.dir); len(report.Problems) != 0 || len(whole) == len(summed) {
		t.Errorf("the problems of\n%s are %v", whole, report.Problems)
	}
}

func TestSnapshotsOfTheVolumeAreNotRead(t *testing.T) {
	dir := filepath.Join(t.TempDir(), ".quorate") // the directory itself may be hidden
	for _, name := range []string{"raft/vote", ".snapshot/hourly/raft/vote", "lost+found/#12"} {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte("abc"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if n, err := directoryBytes(dir); n != 3 || err != nil {
		t.Errorf("counted %d bytes, %v; want 3", n, err)
	}
}
