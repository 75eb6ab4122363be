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

// The public listener speaks HTTP/2 without TLS, and the admin listener does not.
func TestANodeStartsWithHTTPAtItsFormerPeerAddress(t *testing.T) {
	t.Parallel()
	for _, setting := range []string{"http.listen", "admin.listen"} {
		t.Run(setting, func(t *testing.T) {
			t.Parallel()
			s := testserver.Settings(t.TempDir())
			s.Peer.Listen = testport.FreeAddress(t)
			require.NoError(t, startNode(t, s).Close())

			listen := map[string]*string{"http.listen": &s.HTTP.Listen, "admin.listen": &s.Admin.Listen}[setting]
			*listen, s.Peer.Listen = s.Peer.Listen, *listen
			ctx, cancel := context.WithTimeout(t.Context(), testwait.Deadline)
			defer cancel()
			n, err := Start(ctx, s, Options{Now: testserver.Now, Logger: slog.New(slog.DiscardHandler), Registry: prometheus.NewRegistry()})
			require.NoError(t, err)
			require.NoError(t, n.Close())
		})
	}
}
