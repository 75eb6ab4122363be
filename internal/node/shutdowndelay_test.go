package node

import (
	"errors"
	"log/slog"
	"net"
	"net/http"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/prometheus/prompb"
	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/testing/testserver"
	"github.com/quorate/quorate/internal/testing/testwait"
)

func TestANodeIsUnreadyButServesDuringItsShutdownDelay(t *testing.T) {
	t.Parallel()
	testserver.Admit(t)
	s := testserver.Settings(t.TempDir())
	s.HTTP.ShutdownDelay = time.Hour
	n, err := Start(t.Context(), s, Options{Logger: slog.New(slog.DiscardHandler), Registry: prometheus.NewRegistry(), Now: testserver.Now})
	require.NoError(t, err)
	t.Cleanup(func() { // a failure ends the delay
		failure := errors.New("the test is over")
		n.status.fail(failure)
		require.ErrorIs(t, n.Close(), failure)
	})
	n.client().AwaitReady(t)

	go n.Close()
	testwait.For(t, "a probe that fails and ends its connection", func() bool {
		answer, err := http.Get("http://" + n.HTTPAddr() + "/-/ready")
		require.NoError(t, err)
		defer answer.Body.Close()
		return answer.StatusCode == http.StatusServiceUnavailable && answer.Close
	})
	now := testserver.Now().UnixMilli()
	code, text := n.client().Write(t, "", map[string]string{"__name__": "m"}, prompb.Sample{Timestamp: now, Value: 1})
	require.Equal(t, http.StatusNoContent, code, text)
	require.Len(t, n.client().Query(t, "", "m", now), 1)
}

func TestAFailedStartHasNoShutdownDelay(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer taken.Close()
	s := testserver.Settings(t.TempDir())
	s.HTTP.ShutdownDelay = time.Hour
	s.HTTP.Listen = taken.Addr().String()
	_, err = Start(t.Context(), s, Options{Logger: slog.New(slog.DiscardHandler), Registry: prometheus.NewRegistry()})
	require.ErrorContains(t, err, "http.listen")
}
