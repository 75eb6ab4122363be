package testserver

import (
	"os"
	"syscall"
	"testing"

	"github.com/quorate/quorate/internal/testing/testwait"
)

// Main is the TestMain of a package that starts many nodes. Its tests mostly wait for elections and
// leases, so as many run at once as Admit allows.
//
// A node creates and syncs dozens of files when it starts. On a disk, that takes a third of the CPU
// time, and shows nothing without a crash of the machine. So temporary directories are in memory,
// unless TMPDIR is set or nodes would be short of space there.
func Main(m *testing.M) {
	const memory, minFreeBytes = "/dev/shm", 6 << 30
	var fs syscall.Statfs_t
	if os.Getenv("TMPDIR") == "" && syscall.Statfs(memory, &fs) == nil && float64(fs.Bavail)*float64(fs.Bsize) >= minFreeBytes {
		_ = os.Setenv("TMPDIR", memory) // name and value are valid
	}
	testwait.Hurry(16)
	m.Run()
}
