package node

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/prometheus/prometheus/prompb"
	"github.com/stretchr/testify/require"

	"github.com/quorate/quorate/internal/testing/testserver"
)

func TestAnExportWithoutStartFindsAllBuckets(t *testing.T) {
	t.Parallel()
	var clock testserver.Clock
	n, now := startNodeAt(t, testserver.Settings(t.TempDir()), clock.Now), clock.Now().UTC()
	want := ""
	for _, days := range []int{-9, -3, 0} {
		at := now.AddDate(0, 0, days).UnixMilli()
		status, text := n.client().Write(t, "", map[string]string{"__name__": "m"}, prompb.Sample{Timestamp: at, Value: 1})
		require.Equal(t, http.StatusNoContent, status, text)
		want += fmt.Sprintf(`{"metric":{"__name__":"m"},"values":[1],"timestamps":[%d]}`+"\n", at)
	}
	_, got := n.client().Request(t, http.MethodGet, "/api/v1/export?match[]=m", nil)
	require.Equal(t, want, got)
}
