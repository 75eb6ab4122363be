package testwait

import (
	"flag"
	"runtime"
	"runtime/debug"
	"strconv"
)

// Hurry is for the TestMain of a package with long tests. It lets so many parallel tests run for each
// processor, unless -parallel is given: more than one if they mostly wait for elections and leases.
// It also collects garbage less often, which would take a fifth of the time with so small a heap.
func Hurry(perProcessor int) {
	debug.SetGCPercent(400)
	flag.Parse()
	given := false
	flag.Visit(func(f *flag.Flag) { given = given || f.Name == "test.parallel" })
	if !given {
		_ = flag.Set("test.parallel", strconv.Itoa(perProcessor*runtime.GOMAXPROCS(0))) // a number is valid
	}
}
