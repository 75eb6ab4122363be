package testserver

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Otherwise the nodes of all tests of a package stay in memory, which takes gigabytes.
func TestAdmitForgetsATestThatHasEnded(t *testing.T) {
	var ended *testing.T
	t.Run("admitted", func(t *testing.T) {
		Admit(t)
		ended = t
	})

	_, known := admission.tests.Load(ended)
	require.False(t, known)
}
