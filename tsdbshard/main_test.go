package tsdbshard

import (
	"testing"

	"github.com/quorate/quorate/internal/testing/testwait"
)

func TestMain(m *testing.M) {
	testwait.TempInMemory()
	testwait.Hurry(1)
	m.Run()
}
