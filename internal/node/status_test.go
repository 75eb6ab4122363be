package node

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestANodeThatWasReadyIsNotStartingDuringAnElection(t *testing.T) {
	electing := errors.New("set 1 has no leader")
	s, reason := newStatus(t.Context()), electing
	s.writable = func() error { return reason }
	require.Equal(t, "set 1 has no leader", s.startWaitsFor())

	reason = nil
	require.NoError(t, s.ready())

	reason = electing
	require.ErrorIs(t, s.ready(), electing)
	require.Empty(t, s.startWaitsFor())
}
