package testwait

import (
	"flag"
	"net/http"
	"os"
	"runtime"
	"runtime/debug"
	"strconv"
	"syscall"

	"github.com/quorate/quorate/internal/base/statfs"
)

// Hurry is for the TestMain of a package with long tests. It lets so many parallel tests run for each
// processor, unless -parallel is given: more than one if they mostly wait for elections and leases.
// It also collects garbage less often, which would take a fifth of the time with so small a heap.
func Hurry(perProcessor int) {
	debug.SetGCPercent(400)
	OwnConnections()
	flag.Parse()
	given := false
	flag.Visit(func(f *flag.Flag) { given = given || f.Name == "test.parallel" })
	if !given {
		_ = flag.Set("test.parallel", strconv.Itoa(perProcessor*runtime.GOMAXPROCS(0))) // a number is valid
	}
}

// OwnConnections gives the default HTTP client its own transport. Closing an httptest.Server closes the idle
// connections of the default one. That can fail a parallel test's request whose answer has no body.
func OwnConnections() {
	if shared, ok := http.DefaultTransport.(*http.Transport); ok {
		http.DefaultClient.Transport = shared.Clone()
	}
}

// TempInMemory is for the TestMain of a package that syncs many files. An fsync shows nothing without
// a crash of the machine. So temporary directories are in memory, unless TMPDIR is set or space is short.
// Benchmarks stay on the disk, because they measure the fsyncs.
func TempInMemory() {
	if !flag.Parsed() {
		flag.Parse()
	}
	if flag.Lookup("test.bench").Value.String() != "" {
		return
	}
	const memory, minFreeBytes = "/dev/shm", 4 << 30 // a node wants 2 GiB to stay free
	var fs syscall.Statfs_t
	if os.Getenv("TMPDIR") == "" && syscall.Statfs(memory, &fs) == nil && fs.Bavail*statfs.BlockSize(&fs) >= minFreeBytes {
		_ = os.Setenv("TMPDIR", memory) // name and value are valid
	}
}
