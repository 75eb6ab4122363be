package tsdbshard

import (
	"cmp"
	"flag"
	"os"
	"testing"

	"github.com/quorate/quorate/internal/testing/testsize"
	"github.com/quorate/quorate/internal/testing/testwait"
)

func TestMain(m *testing.M) {
	// This is the number of histories of each model test, unless the command line has another.
	if err := flag.Set("rapid.checks", cmp.Or(os.Getenv("RAPID_CHECKS"), testsize.Of("40", "100"))); err != nil {
		panic(err)
	}
	testwait.TempInMemory()
	testwait.Hurry(1)
	m.Run()
}
