package e2e

import (
	"testing"

	"github.com/quorate/quorate/internal/testing/testwait"
)

func TestMain(m *testing.M) {
	testwait.OwnConnections()
	m.Run()
}
