package testwait

import (
	"flag"
	"runtime"
	"strconv"
)

// Overlap lets two parallel tests run for each processor, unless -parallel is given. It is for
// the TestMain of a package whose tests mostly wait for elections and leases.
func Overlap() {
	flag.Parse()
	given := false
	flag.Visit(func(f *flag.Flag) { given = given || f.Name == "test.parallel" })
	if !given {
		_ = flag.Set("test.parallel", strconv.Itoa(2*runtime.GOMAXPROCS(0))) // a number is valid
	}
}
