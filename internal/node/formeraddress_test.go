package node

import (
	"context"
	"log/slog"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/testing/testport"
	"github.com/quorate/quorate/internal/testing/testserver"
	"github.com/quorate/quorate/internal/testing/testwait"
)

func TestANodeStartsWithHTTPAtItsFormerPeerAddress(t *testing.T) {
	t.Parallel()
	s := testserver.Settings(t.TempDir())
	s.Peer.Listen = testport.FreeAddress(t)
	require.NoError(t, startNode(t, s).Close())

	s.HTTP.Listen, s.Peer.Listen = s.Peer.Listen, s.HTTP.Listen
	ctx, cancel := context.WithTimeout(t.Context(), testwait.Deadline)
	defer cancel()
	n, err := Start(ctx, s, Options{Now: testserver.Now, Logger: slog.New(slog.DiscardHandler), Registry: prometheus.NewRegistry()})
	require.NoError(t, err)
	require.NoError(t, n.Close())
}
