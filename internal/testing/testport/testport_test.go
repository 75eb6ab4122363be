package testport

import (
	"net"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAnAddressIsGivenOnceAndCanBeListenedOn(t *testing.T) {
	address := FreeAddress(t)
	require.NotEqual(t, address, FreeAddress(t))
	l, err := new(net.ListenConfig).Listen(t.Context(), "tcp", address)
	require.NoError(t, err)
	require.NoError(t, l.Close())
}
