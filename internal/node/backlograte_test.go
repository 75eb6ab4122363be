package node

import (
	"net/http"
	"testing"
	"time"

	"github.com/prometheus/prometheus/prompb"
	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/testing/testserver"
)

func TestABacklogOverTheRateIsAskedToRetry(t *testing.T) {
	t.Parallel()
	var clock testserver.Clock
	c := startNodeAt(t, testserver.Settings(t.TempDir()), clock.Now).client()
	c.Operate(t, http.MethodPost, "tenants/limits?all=true&limit=ingestion_rate=0.001&limit=ingestion_burst_size=1", nil)
	write := func(age time.Duration, want int) {
		t.Helper()
		status, text := c.Write(t, "", map[string]string{"__name__": "m"}, prompb.Sample{Timestamp: clock.Now().Add(-age).UnixMilli()})
		require.Equal(t, want, status, text)
	}
	write(0, http.StatusNoContent)
	write(time.Hour, http.StatusServiceUnavailable)
	write(0, http.StatusServiceUnavailable) // the end of the backlog
	clock.Move(time.Hour)
	write(0, http.StatusNoContent)
	write(0, http.StatusTooManyRequests)
}
