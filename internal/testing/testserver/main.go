package testserver

import (
	"testing"

	"github.com/quorate/quorate/internal/testing/testwait"
)

// Main is the TestMain of a package that starts many nodes. Its tests mostly wait for elections and
// leases, so as many run at once as Admit allows.
func Main(m *testing.M) {
	testwait.TempInMemory()
	testwait.Hurry(16)
	m.Run()
}
