package testrig

import (
	"testing"

	"github.com/quorate/quorate/internal/testing/testwait"
	"github.com/quorate/quorate/internal/testing/testzstd"
)

// Main is the TestMain of a package that uses rigs.
func Main(m *testing.M) {
	testwait.TempInMemory()
	testwait.Hurry(2)
	defer testzstd.Keep()()
	m.Run()
}
